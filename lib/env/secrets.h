// What a service has last read from the files and variables that its URIs name: passwords, CA
// certificates, and its own certificate and key. A daemon may change its directory, its user or its
// environment after open(), and must still be able to reconnect weeks later. Rule N24.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "lib/env/accepted_passwords.h"

namespace quorumlock::env {

/// One for each service. open() fills it, and after that only the loop uses it.
class Secrets {
  public:
    /// `accepted` may come from an earlier service with the same URIs.
    explicit Secrets(std::shared_ptr<AcceptedPasswords> accepted = nullptr)
        : accepted_(accepted ? std::move(accepted) : std::make_shared<AcceptedPasswords>()) {}
    Secrets(const Secrets&) = delete;
    Secrets& operator=(const Secrets&) = delete;
    ~Secrets();

    /// `warn` gets a line each time that a remembered value takes the place of a new one.
    void warn_through(std::function<void(std::string_view)> warn) { warn_ = std::move(warn); }

    /// `source` names the place that the value was read from.
    void remember(const std::string& source, std::string_view value);
    /// Returns the remembered value, or null.
    const std::string* last(const std::string& source) const;
    /// Likewise, after a read has failed. If there is a value, it warns with `why`, which must not
    /// contain a secret.
    const std::string* recall(const std::string& source, std::string_view why);
    /// Returns the `why` of recall(). Empty if the last read has succeeded.
    std::string_view why_stale(const std::string& source) const;
    /// Warns with `text`, unless that was done for the remembered value of `source` already.
    void warn_once(const std::string& source, std::string_view text);

    AcceptedPasswords& accepted() noexcept { return *accepted_; }

  private:
    struct Entry {
        std::string value;
        std::string why_stale;
        bool warned = false;
    };

    const std::shared_ptr<AcceptedPasswords> accepted_;
    std::map<std::string, Entry> entries_;
    std::function<void(std::string_view)> warn_;
};

}  // namespace quorumlock::env
