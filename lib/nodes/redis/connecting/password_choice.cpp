#include "lib/nodes/redis/connecting/password_choice.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/wipe.h"

namespace quorumlock::nodes {

namespace {

/// The servers may still need a former password. This is the longest back-off after a refusal.
constexpr Nanos kFormerPasswordPause = std::chrono::seconds(10);
/// They have moved on to the current one, so only a server that was left out may need it.
constexpr Nanos kRetiredPasswordPause = std::chrono::minutes(1);

}  // namespace

void PasswordChoice::begin(std::string_view password, std::shared_ptr<GivenPassword> given) {
    wipe(current_);
    current_ = password;
    given_ = given && !given->other_form.empty() ? std::move(given) : nullptr;
    refused_.clear();
}

bool PasswordChoice::take_other_form() {
    const std::shared_ptr<GivenPassword> given = std::exchange(given_, nullptr);
    if (!given || given->other_form.empty()) return false;
    // Another connection may have changed the form already.
    if (current_ == given->in_use) given->in_use.swap(given->other_form);
    current_ = given->in_use;
    return true;
}

bool PasswordChoice::take_former(const std::string& server, Fallbacks formers, Instant now) {
    if (refused_.empty()) {
        // If the password has worked here, it is the server that has changed first.
        if (current_ == accepted_ && server == accepted_by_) return false;
        std::erase_if(paused_until_, [&](const auto& each) {
            return each.second <= now || current_ != paused_for_;
        });
        if (paused_until_.contains(server)) return false;
    }
    refused_.push_back(current_);
    for (std::string& former : formers.passwords) {
        if (former.empty() || std::ranges::count(refused_, former) > 0) continue;
        current_ = std::move(former);
        return true;
    }
    const bool has_tried_one = refused_.size() > 1;
    restore();
    if (pauses_ && has_tried_one) {
        paused_for_ = current_;
        paused_until_[server] =
            now + (formers.are_retired ? kRetiredPasswordPause : kFormerPasswordPause);
    }
    return false;
}

void PasswordChoice::restore() {
    if (!refused_.empty()) current_ = std::move(refused_.front());
    refused_.clear();
}

void PasswordChoice::on_accepted(std::string server) {
    accepted_ = current_;
    accepted_by_ = std::move(server);
}

}  // namespace quorumlock::nodes
