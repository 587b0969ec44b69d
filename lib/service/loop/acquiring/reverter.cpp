#include "lib/service/loop/acquiring/reverter.h"

#include <algorithm>
#include <chrono>

namespace quorumlock::detail {

namespace {

constexpr Nanos kRevertPause = std::chrono::milliseconds(100);

}  // namespace

void Reverter::revert(const Lease& lease, const Token& sender, Instant expiry) {
    const Instant give_up_at = context_.env().event_now() + lease.ttl;
    lease.may_hold.each([&](int node) {
        const Job job{
            std::string(lease.resource()), lease.token(), sender, expiry, give_up_at, node};
        const std::uint32_t tag = ++last_tag_;
        send(tag, jobs_.emplace(tag, job).first->second);
    });
}

void Reverter::retry() {
    for (auto& [tag, job] : jobs_) {
        if (!job.open) send(tag, job);
    }
}

void Reverter::send(std::uint32_t tag, Job& job) {
    job.open = true;
    const Nanos left = job.expiry - context_.env().event_now();
    const nodes::Ask question{.step = nodes::Step::swap,
                              .resource = job.resource,
                              .token = &job.sender,
                              .ttl = std::max<Nanos>(left, std::chrono::milliseconds(1)),
                              .restores = true,
                              .former = job.own};
    (void)context_.node(job.node).ask(question, *this, tag);
}

void Reverter::on_answer(std::uint32_t tag, const nodes::Answer& answer) {
    const auto found = jobs_.find(tag);
    if (found == jobs_.end()) return;
    const Instant now = context_.env().event_now();
    const bool executed = answer.vote != NodeVote::failed && answer.vote != NodeVote::unknown;
    if (executed || now >= found->second.give_up_at) {
        jobs_.erase(found);
        return;
    }
    found->second.open = false;
    if (!timer_.armed()) context_.env().arm(timer_, now + kRevertPause);
}

void Reverter::close() {
    retry();
    jobs_.clear();
    context_.env().disarm(timer_);
}

}  // namespace quorumlock::detail
