// The warnings for results that the program never looked at.
#include <atomic>
#include <cstdio>
#include <new>
#include <string>

#include <quorumlock/result.h>

#include "lib/base/text.h"

namespace quorumlock {

void detail::warn_of_unread(Errc code) noexcept {
    static std::atomic<bool> warned{false};
    if (warned.exchange(true)) return;
    if (code == kUnreadSuccess) {
        std::fputs(
            "quorumlock: the program never looked at the result of an acquire, so it may have "
            "worked without the lock; keep the result, and check it\n",
            stderr);
        return;
    }
    std::fprintf(stderr,
                 "quorumlock: an acquire failed (%s) and the program never looked at the result, "
                 "so it may have gone on without the lock\n",
                 errc_name(code));
}

void detail::warn_of_unread_skip(std::string_view resource, Errc why) noexcept try {
    static std::atomic<bool> warned{false};
    const std::string name = printable(std::string(resource), 200);
    if (warned.exchange(true)) return;
    std::fprintf(stderr,
                 "quorumlock: execute() did not run its function for \"%s\" (%s), and the program "
                 "never asked whether it ran; check `result && result->ran()`\n",
                 name.c_str(), errc_name(why));
} catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the next skip warns.
}

}  // namespace quorumlock
