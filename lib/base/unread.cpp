// The warning for an acquire whose result the program never looked at.
#include <atomic>
#include <cstdio>

#include <quorumlock/result.h>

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

}  // namespace quorumlock
