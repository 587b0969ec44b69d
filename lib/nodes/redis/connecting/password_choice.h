// Chooses the password with which one connection logs in, and the next one after a refusal. It has
// no clock and no I/O. Rule N20.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/time.h>

#include "lib/nodes/node_uri.h"

namespace quorumlock::nodes {

class PasswordChoice {
  public:
    /// For an owner that connects several times a second, also after a refusal. From now on, a
    /// server that has refused the former passwords too gets them again only after a pause.
    void pause_between_fallbacks() noexcept { pauses_ = true; }

    /// An attempt begins with this password. `given` has its other form, if any, and may be null.
    void begin(std::string_view password, std::shared_ptr<GivenPassword> given = nullptr);
    const std::string& current() const noexcept { return current_; }

    /// The server has refused current(). If that came with a line end, the line end may be part of
    /// it. Returns true, once for each begin(), if current() is the other form now. Other
    /// connections then begin with that form too.
    bool take_other_form();
    /// `server` has refused current(). Returns true if current() is now the first of `formers` that
    /// is worth a try. Otherwise it is the password of begin() again.
    bool take_former(const std::string& server, Fallbacks formers, Instant now);
    /// Returns to the password of begin(), because each server gets the newest one first.
    void restore();
    /// `server` has accepted current(), which comes from a file or a variable.
    void on_accepted(std::string server);

    /// The passwords that the server has just refused, oldest refusal first.
    const std::vector<std::string>& refused() const noexcept { return refused_; }
    /// The password of the last on_accepted().
    const std::string& accepted() const noexcept { return accepted_; }

  private:
    std::string current_;
    std::shared_ptr<GivenPassword> given_;  ///< Null unless its other form may still be tried.
    std::vector<std::string> refused_;
    std::string accepted_, accepted_by_;

    bool pauses_ = false;
    std::string paused_for_;                       ///< The pauses end with this password.
    std::map<std::string, Instant> paused_until_;  ///< By server.
};

}  // namespace quorumlock::nodes
