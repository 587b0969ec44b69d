#include "lib/telemetry/otlp_sender.h"

#include <algorithm>
#include <utility>

namespace quorumlock::telemetry {

void OtlpSender::consider() {
    if (phase_ != Phase::idle) return;
    const std::optional<Nanos> patience = source_.patience();
    if (!patience) return;
    Instant when = env_.event_now() + *patience;
    if (alarm_.armed()) when = std::min(when, alarm_.when());
    when = std::max(when, not_before_);
    if (when > env_.event_now()) {
        env_.arm(alarm_, when);
    } else {
        start_batch();
    }
}

void OtlpSender::on_alarm() {
    if (phase_ == Phase::idle) {
        start_batch();
    } else if (phase_ == Phase::pausing) {
        attempt();
    } else if (phase_ == Phase::looking_up) {
        lookup_.reset();
        again("the name look-up took too long", Nanos{0});
    }
}

void OtlpSender::start_batch() {
    env_.disarm(alarm_);
    batch_ = source_.take();
    give_up_at_ = env_.event_now() + settings_.options.retry_for;
    attempt();
}

void OtlpSender::attempt() {
    if (!addresses_.empty()) return ask();
    phase_ = Phase::looking_up;
    env_.arm(alarm_, env_.event_now() + route_.timeout);
    lookup_ = env_.look_up(route_.to.host, *this);
}

void OtlpSender::on_addresses(std::span<const std::string> addresses, const Cause& why) {
    const auto done = std::move(lookup_);
    env_.disarm(alarm_);
    addresses_.assign(addresses.begin(), addresses.end());
    address_ = 0;
    if (addresses_.empty()) {
        again(why.text, Nanos{0});
    } else {
        ask();
    }
}

void OtlpSender::ask() {
    phase_ = Phase::asking;
    env::HttpRequest request;
    request.method = env::HttpRequest::Method::post;
    request.address = addresses_[address_];
    request.port = route_.to.port;
    request.host = route_.to.authority;
    request.target = route_.to.target;
    request.headers = route_.headers;
    request.body = batch_.body;
    request.time_limit = route_.timeout;
    call_ = env_.request(request, *this);
}

void OtlpSender::on_answer(const env::HttpAnswer& answer) {
    const auto done = std::move(call_);
    OtlpVerdict verdict = read_otlp_answer(answer, route_.secrets);
    if (verdict.what == OtlpVerdict::What::again) {
        if (answer.status == 0 && address_ + 1 < addresses_.size()) {
            ++address_;
            return ask();
        }
        if (answer.status == 0) addresses_.clear();  // The name may have moved.
        return again(std::move(verdict.why), verdict.pause);
    }
    Outcome outcome{.why = std::move(verdict.why)};
    if (verdict.what == OtlpVerdict::What::taken) {
        backoff_.reset();
        outcome.lost = std::min(verdict.rejected, batch_.size);
    } else {
        outcome.lost = batch_.size;
    }
    outcome.exported = batch_.size - outcome.lost;
    settle(outcome);
}

void OtlpSender::again(std::string why, Nanos asked_pause) {
    trouble_ = std::move(why);
    constexpr Nanos kMostAskedPause = std::chrono::minutes(5);
    const Nanos pause = backoff_.take(env_.random_u64());
    not_before_ = env_.event_now() + std::max(pause, std::min(asked_pause, kMostAskedPause));
    if (not_before_ > give_up_at_) {
        settle({.lost = batch_.size, .why = trouble_});
        return;
    }
    phase_ = Phase::pausing;
    env_.arm(alarm_, not_before_);
}

void OtlpSender::settle(const Outcome& outcome) {
    phase_ = Phase::idle;
    batch_ = {};
    trouble_.clear();
    source_.on_batch(outcome);
    consider();
}

}  // namespace quorumlock::telemetry
