// stalled_stderr SCENARIO: warns while stderr is like a file on a stalled disk, for which poll()
// reports no problem. A thread that waits for the write makes the program hang.
#include <pthread.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <future>
#include <map>
#include <string>
#include <thread>

#include <quorumlock/c.h>
#include <quorumlock/lock_service.h>

#include "lib/env/stderr_writer.h"
#include "lib/env/thread_runner.h"

using namespace quorumlock;
using namespace std::chrono_literals;

namespace {

std::atomic<bool> is_stalled{true};
std::atomic<int> write_ms{0};
std::atomic<int> begun_writes{0};

void await_write() {
    while (begun_writes == 0) std::this_thread::sleep_for(1ms);
}

bool loss_on_our_thread() {
    LockService locks = LockService::open("memory:").value();
    Lock lock = locks.acquire("a", {.ttl = 300ms, .wait = 20s, .renew = false}).get().value();
    await_write();
    return locks.acquire("b").get() && locks.close().get();
}

bool blocked_callback() {
    const auto runner = env::LoopRunner::create(nullptr).value();
    static_cast<env::ThreadRunner&>(*runner).look_every = 1ms;
    std::promise<void> turned;
    runner->call_back(env::new_task([done = turned.get_future().share()] { done.wait(); }));
    runner->call_back(env::new_task([] {}));
    runner->start();
    await_write();
    runner->run_in_loop(env::new_task([&] { turned.set_value(); }));
    runner->stop(nullptr);
    return true;
}

bool unread_result_on_the_programs_loop() {
    uv_loop_t loop;
    uv_loop_init(&loop);
    {
        LockService locks = LockService::open("memory:", {.loop = &loop}).value();
        locks.acquire("a").then([&](const Result<Lock>&) { (void)locks.close(); });
        uv_run(&loop, UV_RUN_DEFAULT);
    }
    uv_run(&loop, UV_RUN_DEFAULT);
    await_write();
    return uv_loop_close(&loop) == 0;
}

bool mistake_in_c() {
    ql_service* const service = ql_open("memory:", nullptr, nullptr);
    ql_ticket* const ticket = ql_acquire(service, "a", nullptr);
    ql_wait(ticket, -1);
    ql_ticket_free(ticket);
    await_write();
    ql_service_free(service);
    return true;
}

bool flood() {
    for (int i = 0; i < 10'000; ++i) env::print_on_stderr(std::to_string(i));
    await_write();
    const bool has_one_writer = begun_writes == 1;
    is_stalled = false;
    while (!env::await_stderr()) std::this_thread::sleep_for(1ms);
    return has_one_writer;
}

bool fork_in_a_stall() {
    env::print_on_stderr("parent");
    await_write();
    const pid_t child = ::fork();
    if (child == 0) {
        is_stalled = false;
        env::print_on_stderr("child");
        return true;
    }
    int status = -1;
    return ::waitpid(child, &status, 0) == child && status == 0;
}

bool exit_in_a_slow_write() {
    is_stalled = false;
    write_ms = 150;
    env::print_on_stderr("first");
    env::print_on_stderr("second");
    return true;
}

bool quick_exit_after_a_call() {
    is_stalled = false;
    write_ms = 3;
    LockService locks = LockService::open("memory:").value();
    env::warn_from_loop("last words");
    ::_exit(locks.acquire("a").get() ? 0 : 1);
}

bool cancelled_thread() {
    env::warn_from_loop("stalls");
    bool has_returned = false;
    std::thread([&] {
        pthread_cancel(pthread_self());
        env::await_usual_write();
        has_returned = !env::await_stderr(50ms);
        pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, nullptr);
    }).join();
    return has_returned;
}

bool no_more_threads() {
    is_stalled = false;
    pthread_attr_t too_large;
    pthread_attr_init(&too_large);
    pthread_attr_setstacksize(&too_large, std::size_t{1} << 60U);
    pthread_setattr_default_np(&too_large);
    env::print_on_stderr("late");
    return begun_writes == 0;
}

}  // namespace

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the C library's are
// reserved.
extern "C" ssize_t write(int fd, const void* data, size_t size) {
    if (fd == STDERR_FILENO) {
        ++begun_writes;
        while (is_stalled) std::this_thread::sleep_for(1ms);
        std::this_thread::sleep_for(write_ms.load() * 1ms);
    }
    const iovec part{const_cast<void*>(data), size};
    return ::writev(fd, &part, 1);
}

int main(int count, char** arguments) {
    const std::map<std::string, bool (*)()> scenarios{
        {"loss", loss_on_our_thread},
        {"callback", blocked_callback},
        {"unread", unread_result_on_the_programs_loop},
        {"c", mistake_in_c},
        {"cancel", cancelled_thread},
        {"flood", flood},
        {"fork", fork_in_a_stall},
        {"_exit", quick_exit_after_a_call},
        {"threads", no_more_threads},
        {"slow", exit_in_a_slow_write}};
    return count == 2 && scenarios.at(arguments[1])() ? 0 : 1;
}
