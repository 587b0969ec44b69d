// The templates that catch exceptions also work where there are none.
#include <quorumlock/lock_service.h>
#include <quorumlock/named_locks.h>
#include <quorumlock/observer.h>
#include <quorumlock/task.h>

// The linter compiles this file with its own options.
#if (defined(__cpp_exceptions) || defined(__cpp_rtti)) && !defined(__clang_analyzer__)
#error "quorumlock has changed the options of its parent"
#endif

namespace {

quorumlock::Task<int> answer() { co_return 42; }

struct WithoutTypeInfo final : quorumlock::Observer {};

}  // namespace

int main() {
    auto service =
        quorumlock::LockService::open("memory:", {.observer = std::make_shared<WithoutTypeInfo>()});
    auto locks = quorumlock::NamedLocks::over(service.value());
    const auto plain = locks.execute("plain", [] { return quorumlock::sync_wait(answer()); });
    const auto awaited = locks.execute("awaited", answer);
    return *plain.value() == 42 && *awaited.value() == 42 ? 0 : 1;
}
