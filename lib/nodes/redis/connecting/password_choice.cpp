#include "lib/nodes/redis/connecting/password_choice.h"

#include <algorithm>
#include <utility>

#include "lib/base/wipe.h"

namespace quorumlock::nodes {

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

bool PasswordChoice::take_former(const std::string& server, std::vector<std::string> formers) {
    // If the password has worked here, it is the server that has changed first.
    if (refused_.empty() && current_ == accepted_ && server == accepted_by_) return false;
    refused_.push_back(current_);
    for (std::string& former : formers) {
        if (former.empty() || std::ranges::count(refused_, former) > 0) continue;
        current_ = std::move(former);
        return true;
    }
    restore();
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
