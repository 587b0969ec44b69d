// The warnings for results that the program never looked at.
#include <atomic>
#include <new>
#include <string>

#include <quorumlock/result.h>

#include "lib/base/text.h"
#include "lib/env/stderr_writer.h"

namespace quorumlock {

void detail::warn_of_unread(Errc code) noexcept try {
    static std::atomic<bool> warned{false};
    if (warned.exchange(true)) return;
    if (code == kUnreadSuccess) {
        return env::print_on_stderr(
            "quorumlock: the program never looked at the result of an acquire, so it may have "
            "worked without the lock; keep the result, and check it");
    }
    env::print_on_stderr(
        std::string("quorumlock: an acquire failed (") + errc_name(code) +
        ") and the program never looked at the result, so it may have gone on without the lock");
} catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the warning is dropped.
}

void detail::warn_of_unread_skip(std::string_view resource, Errc why) noexcept try {
    static std::atomic<bool> warned{false};
    const std::string name = printable(std::string(resource), 200);
    if (warned.exchange(true)) return;
    env::print_on_stderr(
        "quorumlock: execute() did not run its function for \"" + name + "\" (" + errc_name(why) +
        "), and the program never asked whether it ran; check `result && result->ran()`");
} catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the warning is dropped.
}

}  // namespace quorumlock
