#include "lib/service/loop/rounds/pending_swaps.h"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "lib/service/loop/context.h"

namespace quorumlock::detail {

namespace {

constexpr Nanos kBetweenSwaps = std::chrono::milliseconds(100);

}  // namespace

void PendingSwaps::revert(const Lease& lease, const Token& sender, Instant expiry) {
    add({.resource = std::string(lease.resource()),
         .note = {},
         .from = lease.token(),
         .to = sender,
         .expiry = expiry,
         .give_up_at = context_.env().event_now() + lease.ttl},
        lease.keys.may_hold());
}

void PendingSwaps::keep(const Lease& lease, NodeSet nodes, const std::optional<Token>& kept,
                        std::string_view note, Instant expiry) {
    add({.resource = std::string(lease.resource()),
         .note = std::string(note),
         .from = lease.token(),
         .to = kept,
         .ttl = lease.ttl,
         .expiry = expiry,
         .give_up_at = expiry,
         .releases = true},
        nodes);
}

void PendingSwaps::on_round(NodeSet nodes, bool is_open) {
    nodes.each([&](int node) {
        std::size_t& count = pending_[static_cast<std::size_t>(node)];
        count = is_open ? count + 1 : count - 1;
    });
}

void PendingSwaps::add(Job job, NodeSet nodes) {
    if (context_.life.is_closed()) return;
    nodes.each([&](int node) {
        job.node = node;
        const std::uint32_t tag = ++last_tag_;
        Job& added = jobs_.emplace(tag, job).first->second;
        ++pending_[static_cast<std::size_t>(node)];
        send(tag, added);
    });
    arm();
}

void PendingSwaps::retry() {
    const Instant now = context_.env().event_now();
    for (auto each = jobs_.begin(); each != jobs_.end();) {
        Job& job = each->second;
        // A delayed release can end while its swap is open, because the undos follow on the same
        // connection. Nothing follows a revert, so it waits for its reply.
        const bool over = now >= job.give_up_at && (job.releases || !job.open);
        if (!over && !job.open && !context_.node(job.node).has_long_backlog())
            send(each->first, job);
        each = over ? finish(each) : std::next(each);
    }
    arm();
}

void PendingSwaps::send(std::uint32_t tag, Job& job) {
    nodes::Node& node = context_.node(job.node);
    if (!job.to || !node.abilities().swap) return;
    job.open = true;
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(job.expiry - context_.env().event_now());
    const nodes::Ask question{.step = nodes::Step::swap,
                              .resource = job.resource,
                              .token = &*job.to,
                              .ttl = std::max(left, std::chrono::milliseconds(1)),
                              .note = job.note,
                              .restores = true,
                              .former = job.from};
    (void)node.ask(question, *this, tag);
}

void PendingSwaps::on_answer(std::uint32_t tag, const nodes::Answer& answer) {
    const auto found = jobs_.find(tag);
    if (found == jobs_.end()) return;
    found->second.open = false;
    if (answer.vote != NodeVote::failed && answer.vote != NodeVote::unknown) finish(found);
}

PendingSwaps::Jobs::iterator PendingSwaps::finish(Jobs::iterator found) {
    const Job& job = found->second;
    if (job.releases) {
        nodes::Node& node = context_.node(job.node);
        node.undo(job.resource, job.from, job.ttl);
        // A frozen server executes the swap late, and would keep the lock for the whole delay.
        if (job.to && context_.env().event_now() >= job.expiry)
            node.undo(job.resource, *job.to, job.ttl);
    }
    --pending_[static_cast<std::size_t>(job.node)];
    return jobs_.erase(found);
}

void PendingSwaps::arm() {
    if (jobs_.empty() || timer_.armed()) return;
    context_.env().arm(timer_, context_.env().event_now() + kBetweenSwaps);
}

void PendingSwaps::close() {
    jobs_.clear();
    context_.env().disarm(timer_);
}

}  // namespace quorumlock::detail
