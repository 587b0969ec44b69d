// The tasks posted to one loop: an intrusive list, first in, first out.
#pragma once

#include <cstddef>
#include <utility>

#include "lib/env/env.h"

namespace quorumlock::env {

class TaskQueue {
  public:
    TaskQueue() = default;
    TaskQueue(const TaskQueue&) = delete;
    TaskQueue& operator=(const TaskQueue&) = delete;
    ~TaskQueue() { clear(); }

    /// No effect if it is queued already.
    void push(Task& task) noexcept {
        if (task.queued) return;
        task.queued = true;
        task.next = nullptr;
        (tail_ == nullptr ? head_ : tail_->next) = &task;
        tail_ = &task;
    }

    /// Removes a task that has not run. No effect if it is not in this queue. Linear time.
    void remove(Task& task) noexcept {
        Task* before = nullptr;
        for (Task* here = head_; here != nullptr; before = here, here = here->next) {
            if (here != &task) continue;
            (before == nullptr ? head_ : before->next) = task.next;
            if (tail_ == &task) tail_ = before;
            task.next = nullptr;
            task.queued = false;
            return;
        }
    }

    /// Removes all tasks without running them.
    void clear() noexcept {
        while (pop() != nullptr) {
        }
    }

    /// Removes the oldest task and returns it; null if there is none.
    Task* pop() noexcept {
        Task* const task = head_;
        if (task == nullptr) return nullptr;
        head_ = task->next;
        if (head_ == nullptr) tail_ = nullptr;
        task->next = nullptr;
        task->queued = false;
        return task;
    }

    bool empty() const noexcept { return head_ == nullptr; }
    /// Moves all tasks to `other`, which must be empty.
    void move_to(TaskQueue& other) noexcept {
        QL_CHECK(other.empty());
        other.head_ = std::exchange(head_, nullptr);
        other.tail_ = std::exchange(tail_, nullptr);
    }

    /// Runs up to `limit` tasks, including those that they push. A task's run() may destroy the
    /// task.
    void run(std::size_t limit) {
        for (std::size_t ran = 0; ran < limit && !empty(); ++ran) pop()->run();
    }

  private:
    Task* head_ = nullptr;
    Task* tail_ = nullptr;
};

}  // namespace quorumlock::env
