// The warning for a function that execute() did not run, if the program never finds that out.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <quorumlock/error.h>

namespace quorumlock::detail {

/// Prints a warning to stderr, once per process.
void warn_of_unread_skip(std::string_view resource, Errc why) noexcept;

/// Warns when its last copy is destroyed, unless one of the copies was cleared.
class SkipNotice {
  public:
    SkipNotice() = default;
    SkipNotice(std::string_view resource, Errc why)
        : skip_(std::make_shared<Skip>(resource, why)) {}

    void clear() const noexcept { set_unread(false); }
    /// Undoes clear(), after the library itself has read the result.
    void restore() const noexcept { set_unread(true); }

  private:
    struct Skip {
        Skip(std::string_view name, Errc code) : resource(name), why(code) {}
        ~Skip() {
            if (unread) warn_of_unread_skip(resource, why);
        }
        const std::string resource;
        const Errc why;
        bool unread = true;
    };

    /// Atomic, because several threads may read a const result.
    void set_unread(bool unread) const noexcept {
        if (skip_) __atomic_store_n(&skip_->unread, unread, __ATOMIC_RELAXED);
    }

    std::shared_ptr<Skip> skip_;
};

}  // namespace quorumlock::detail
