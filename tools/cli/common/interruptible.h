// Waits for an operation that a signal may cancel.
#pragma once

#include <poll.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <utility>

#include <quorumlock/operation.h>

#include "tools/cli/common/signals.h"

namespace quorumlock::cli {

/// Called once, if a wait lasts that long.
struct Reminder {
    Nanos after{0};
    std::function<void()> call;
};

/// Returns the result of `operation`, which was started with the token of `stop`. A signal that
/// asks to end cancels the operation and is stored in `interrupted_by`. The operation's own result
/// is still awaited, so that whatever it acquired is being undone. `reminders` are sorted by time.
template <class T>
Result<T> wait_interruptibly(Operation<T> operation, std::stop_source& stop, SignalSource& signals,
                             std::optional<int>& interrupted_by,
                             std::span<const Reminder> reminders = {},
                             const std::function<bool(int signal)>& ends = asks_to_end) {
    const Wake& done = signals.wake();
    auto shared = std::make_shared<std::optional<Result<T>>>();
    std::move(operation).then([shared, &done](Result<T> result) {
        (void)result.has_value();  // After a signal, nobody else looks at it.
        shared->emplace(std::move(result));
        done.set();
    });
    const auto began = std::chrono::steady_clock::now();
    for (;;) {
        const Nanos waited = std::chrono::steady_clock::now() - began;
        constexpr Nanos kLongestPoll = std::chrono::hours(1);
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(
            reminders.empty()
                ? kLongestPoll
                : std::clamp(reminders.front().after - waited, Nanos{0}, kLongestPoll));
        std::array<pollfd, 2> watched{{{done.fd(), POLLIN, 0}, {signals.fd(), POLLIN, 0}}};
        (void)::poll(watched.data(), watched.size(), static_cast<int>(left.count()));
        if ((watched[0].revents & POLLIN) != 0) {
            done.clear();  // Reading orders the callback's writes before ours.
            return std::move(**shared);
        }
        while (const auto signal = signals.take()) {
            if (!ends(*signal)) continue;
            interrupted_by = signal;
            stop.request_stop();
        }
        if (left.count() > 0) continue;
        reminders.front().call();
        reminders = reminders.subspan(1);
    }
}

}  // namespace quorumlock::cli
