#include "lib/nodes/redis/connecting/dialer.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <iterator>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/base/text.h"

namespace quorumlock::nodes {

namespace {

/// How long a look-up may take before the last address is tried.
constexpr Nanos kLookupHeadStart = std::chrono::milliseconds(100);
constexpr Nanos kMinAddressHeadStart = std::chrono::milliseconds(10);
constexpr Nanos kMaxAddressHeadStart = std::chrono::milliseconds(200);

std::string take_front(std::list<std::string>& list) {
    std::string first = std::move(list.front());
    list.pop_front();
    return first;
}

/// `preferred` comes first. IPv6 and IPv4 alternate, because a network may drop all traffic of one
/// family.
std::list<std::string> dialing_order(const std::vector<std::string>& addresses,
                                     const std::string& preferred) {
    std::list<std::string> rest(addresses.begin(), addresses.end()), order;
    for (auto next = std::ranges::find(rest, preferred); !rest.empty();) {
        order.splice(order.end(), rest, next != rest.end() ? next : rest.begin());
        next = std::ranges::find_if(rest, [&order](const std::string& address) {
            return cut(address, ':').found != cut(order.back(), ':').found;
        });
    }
    return order;
}

}  // namespace

void Dialer::dial(std::shared_ptr<env::TlsServer> tls, const std::string& only) {
    drop();
    addresses_.clear();
    untried_.clear();
    // In a list of endpoints, a socket's path takes the place of the host.
    const bool is_listed_socket = uri_.port == 0 && uri_.host.starts_with('/');
    if (uri_.kind == NodeUri::Kind::redis_unix || is_listed_socket) {
        endpoint_ = {{}, 0, is_listed_socket ? uri_.host : uri_.path};
        env_.arm(limit_timer_, env_.event_now() + limit_);
        return start({});
    }
    endpoint_ = {{}, uri_.port, {}, std::move(tls)};
    if (!only.empty()) return on_addresses({&only, 1}, {});
    look_up(!uri_.last_address.empty() && std::ranges::count(left_out_, uri_.last_address) == 0);
}

void Dialer::dial_except(std::shared_ptr<env::TlsServer> tls, std::vector<std::string> left_out) {
    left_out_ = std::move(left_out);
    dial(std::move(tls), {});
}

void Dialer::pass_to(DialerEvents& events) {
    events_ = &events;
    for (const std::string& address : addresses_) {
        if (std::ranges::count(left_out_, address) > 0) untried_.push_back(address);
    }
    left_out_.clear();
}

bool Dialer::accepted() const noexcept {
    return std::ranges::any_of(attempts_, &Attempt::accepted);
}

bool Dialer::try_next() {
    drop();
    if (guessed()) {
        look_up(/*may_guess=*/false);
        return true;
    }
    if (untried_.empty()) return false;
    start_next();
    return true;
}

void Dialer::dial_again() {
    drop();
    env_.arm(limit_timer_, env_.event_now() + limit_);
    start(endpoint_.address);
}

void Dialer::drop() {
    env_.disarm(limit_timer_);
    env_.disarm(stagger_timer_);
    lookup_.reset();
    looking_up_ = false;
    stream_ = nullptr;
    attempts_.clear();
    refused_.clear();
    refusal_.clear();
}

// ---- the name ----

void Dialer::look_up(bool may_guess) {
    endpoint_.address.clear();
    looking_up_ = true;
    may_guess_ = may_guess;
    env_.arm(limit_timer_, env_.event_now() + limit_);
    if (may_guess)
        env_.arm(stagger_timer_, env_.event_now() + std::min(kLookupHeadStart, limit_ / 4));
    lookup_ = env_.look_up(uri_.host, *this);
}

void Dialer::on_addresses(std::span<const std::string> addresses, const Cause& why) {
    looking_up_ = false;
    env_.disarm(stagger_timer_);
    if (addresses.empty()) {
        if (may_guess_) return on_stagger_timer();
        if (!attempts_.empty()) return;
        env_.disarm(limit_timer_);
        return events_->on_closed(
            why.text.empty() ? Cause{CauseClass::unreachable, "the name has no address"} : why);
    }
    may_guess_ = false;
    attempts_.clear();  // The last address, which may be connecting, may not be among the new ones.
    addresses_.assign(addresses.begin(), addresses.end());
    untried_ = dialing_order(addresses_, uri_.last_address);
    for (const std::string& address : left_out_) untried_.remove(address);
    if (!untried_.empty()) return start_next();
    env_.disarm(limit_timer_);
    events_->on_closed({CauseClass::unreachable, "the name has no other address"});
}

// ---- its addresses ----

void Dialer::start_next() {
    env_.arm(limit_timer_, env_.event_now() + limit_);
    start(take_front(untried_));
    // A silent address must not hide one that works (N18).
    if (addresses_.size() > 1) env_.arm(stagger_timer_, env_.event_now() + head_start());
}

void Dialer::start(std::string address) {
    endpoint_.address = std::move(address);
    attempts_.emplace_back(*this, endpoint_);
    events_->on_dialing();
}

/// All addresses are tried within half of the limit.
Nanos Dialer::head_start() const {
    return std::clamp<Nanos>(limit_ / (2 * std::ssize(addresses_)), kMinAddressHeadStart,
                             kMaxAddressHeadStart);
}

void Dialer::on_stagger_timer() {
    // The name service is slow or down, but the server probably still has its address (N17).
    if (std::exchange(may_guess_, false)) return start(uri_.last_address);
    if (!untried_.empty()) return start_next();
    // A server that starts meanwhile need not wait for the time limit of a silent address.
    if (!refused_.empty()) attempts_.emplace_back(*this, at(take_front(refused_)));
    env_.arm(stagger_timer_, env_.event_now() + kMaxAddressHeadStart);
}

env::Endpoint Dialer::at(std::string address) const {
    return {std::move(address), endpoint_.port, {}, endpoint_.tls};
}

bool Dialer::has_answered_knock() const noexcept {
    return std::ranges::any_of(
        attempts_, [](const Attempt& each) { return each.knock && each.knock->is_answered(); });
}

void Dialer::on_knock_answered(Attempt& attempt) {
    knocks_first_ = false;
    attempt.stream = env_.connect(at(attempt.address), attempt);
    attempt.knock.reset();
    attempt.accepted = false;
    env_.arm(limit_timer_, env_.event_now() + limit_);
    events_->on_knock_answered();
}

void Dialer::on_closed(const Attempt& attempt, const Cause& why) {
    if (looking_up_) {  // The guess has failed, but the name may lead elsewhere.
        endpoint_.address.clear();
        return attempts_.clear();
    }
    if (attempts_.size() == 1) return choose(attempt).on_closed(why);
    refusal_ = attempt.address + ": " + why.text;
    refused_.push_back(attempt.address);
    attempts_.remove_if([&attempt](const Attempt& each) { return &each == &attempt; });
    endpoint_.address = attempts_.back().address;
    if (!untried_.empty()) start_next();
}

/// Closes the other attempts. Their addresses are tried again if the winner's server turns out to
/// be unusable.
DialerEvents& Dialer::choose(const Attempt& winner) {
    env_.disarm(limit_timer_);
    env_.disarm(stagger_timer_);
    lookup_.reset();
    looking_up_ = false;
    for (const Attempt& each : attempts_) {
        if (&each != &winner) untried_.push_back(each.address);
    }
    attempts_.remove_if([&winner](const Attempt& each) { return &each != &winner; });
    endpoint_.address = winner.address;
    stream_ = winner.stream.get();
    return *events_;
}

Cause Dialer::timeout_cause() const {
    const char* const awaited = looking_up_ ? "from the name service"
                                : uri_.tls  ? "to the connect or the TLS handshake"
                                            : "to the connect";
    std::string why = refusal_;
    add_remark(why, std::format("no answer {} within {} ms", awaited,
                                limit_ / std::chrono::milliseconds(1)));
    return connection_failure(
        looking_up_ ? FailureCode::no_name_service : FailureCode::connect_unanswered,
        std::move(why));
}

void Dialer::on_limit() {
    // The server may be computing our handshake, and would do the next one only afterwards (N23).
    if (keeps_accepted_ && accepted()) return env_.arm(limit_timer_, env_.event_now() + limit_);
    const Cause why = timeout_cause();
    if (looking_up_) endpoint_.address.clear();
    drop();
    events_->on_closed(why);
}

}  // namespace quorumlock::nodes
