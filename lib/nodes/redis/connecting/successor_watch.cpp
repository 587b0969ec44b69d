#include "lib/nodes/redis/connecting/successor_watch.h"

#include <chrono>
#include <span>

#include "lib/nodes/redis/connecting/reconnect_pace.h"

namespace quorumlock::nodes {

void SuccessorWatch::start(std::string_view run_id, Nanos limit) {
    run_id_ = run_id;
    limit_ = limit;
}

void SuccessorWatch::on_refusal() {
    const Instant now = env_.event_now();
    if (!refuses_writes()) first_refusal_ = now;
    last_refusal_ = now;
    if (now >= next_question_) ask();
}

void SuccessorWatch::before_expiry() {
    // Each of many locks may have its own expiry.
    constexpr Nanos kLeastPause = std::chrono::seconds(1);
    if (refuses_writes() && env_.event_now() >= last_question_ + kLeastPause) ask();
}

void SuccessorWatch::stop() {
    env_.unpost(found_);
    question_.reset();
}

bool SuccessorWatch::refuses_writes() const {
    return env_.event_now() < last_refusal_ + kMaxSuccessorPause;
}

/// Without a run_id, a successor cannot be told from the server itself.
void SuccessorWatch::ask() {
    if (question_ || run_id_.empty()) return;
    const Instant now = env_.event_now();
    last_question_ = now;
    next_question_ = now + pause_before_successor(now - first_refusal_, env_.random_u64());
    std::string password;
    Cause unread;
    if (!read_secret(uri_, env_, password, unread)) return;
    question_ = std::make_unique<OtherAddresses>(std::span(&uri_.host, 1), run_id_, limit_, uri_,
                                                 password, env_, answered_);
}

void SuccessorWatch::on_answer() {
    if (!question_->other().empty()) env_.post(found_);
    question_.reset();
}

}  // namespace quorumlock::nodes
