// The last passwords from a file or a variable that servers have accepted. A file may get a new
// password before the servers do, and then a connection falls back on these. Rule N20.
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <mutex>
#include <string>

#include "lib/base/wipe.h"

namespace quorumlock::env {

/// Any thread, because a program's next service may take it over while the last one still closes.
class AcceptedPasswords {
  public:
    /// The newest comes first. There are two, because servers change one after the other. A place
    /// that is not in use is empty.
    using Passwords = std::array<std::string, 2>;

    AcceptedPasswords() = default;
    AcceptedPasswords(const AcceptedPasswords&) = delete;
    AcceptedPasswords& operator=(const AcceptedPasswords&) = delete;
    ~AcceptedPasswords() {
        for (auto& [source, passwords] : sources_) std::ranges::for_each(passwords, wipe);
    }

    /// `source` names the place that the password was read from.
    void add(const std::string& source, const std::string& password) {
        const std::lock_guard guard(mutex_);
        auto& [newest, older] = sources_[source];
        if (password == newest) return;
        wipe(older);
        older = password;
        newest.swap(older);
    }
    Passwords of(const std::string& source) const {
        const std::lock_guard guard(mutex_);
        const auto found = sources_.find(source);
        return found != sources_.end() ? found->second : Passwords{};
    }

  private:
    mutable std::mutex mutex_;
    std::map<std::string, Passwords> sources_;
};

}  // namespace quorumlock::env
