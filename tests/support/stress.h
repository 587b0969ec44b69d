// Many operations at once on a single service. Threads block, use callbacks, await, cancel, drop,
// extend and inspect, and locks are lost. At the end, the service is closed while all this goes on.
// Counts limit the test, not time.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/task.h>

namespace quorumlock::testing {

class Stress {
  public:
    static constexpr int kThreads = 64;

    /// Each thread starts `rounds` operations. The service is closed when most of them have ended.
    Stress(LockService service, int rounds);

    /// Returns when all operations have ended. The test fails if an operation does not end exactly
    /// once, if two clients hold a lock at once, or if something is left.
    void run();

  private:
    static constexpr std::size_t kResources = 8;
    using Id = std::size_t;  // identifies an operation

    void thread(int number);
    void start(Id id);
    void block(Id id);
    void call_back(Id id);
    detail::Unawaited await(Id id);
    void in_future(Id id);
    void cancel(Id id);
    void drop(Id id);
    void extend_and_forget(Id id);
    void lose(Id id);
    void look(Id id);

    AcquireOptions waiting() const;
    const std::string& resource_of(Id id) const { return names_[id % kResources]; }
    /// The work that the lock protects.
    void work(Id id, Lock& lock);
    /// Returns whether there is a lock. An error must be one that a competitor or a close can
    /// cause.
    bool got(const Result<Lock>& lock);
    void expect_end(const Result<void>& result);
    void end(Id id);

    std::optional<LockService> service_;
    const int rounds_;
    std::array<std::string, kResources> names_;
    /// Protected only by the locks, which is the point of the test. TSan reports an error if they
    /// fail to do so. For that, nothing else here may order the threads, so all other counts are
    /// relaxed.
    std::array<long, kResources> counters_{};
    std::atomic<long> worked_{0};
    std::vector<std::atomic<int>> ended_;
    std::atomic<std::size_t> ends_{0};
    std::promise<void> most_have_ended_;
    std::promise<void> all_have_ended_;
};

}  // namespace quorumlock::testing
