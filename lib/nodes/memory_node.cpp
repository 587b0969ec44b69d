#include "lib/nodes/memory_node.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/check.h"

namespace quorumlock::nodes {

MemoryNode::MemoryNode(NodeUri uri, const NodeOptions& options, env::Env& env)
    : label_(std::move(uri.label)), retention_(options.fence_retention), env_(env) {}

void MemoryNode::open(int index, NodeEvents& events) {
    QL_CHECK(state_ == State::fresh);
    index_ = index;
    events_ = &events;
    state_ = State::open;
    cause_ = {};
    env_.post(delivery_);
}

Ticket MemoryNode::ask(const Ask& ask, AnswerEvents& to, std::uint32_t tag) {
    pending_.push_back({nullptr, tag});  // Rule N3: `failed`, unless it is performed.
    if (state_ == State::open) perform(ask, pending_.back());
    pending_.back().to = &to;  // Only now: if memory has run out, the caller has no ticket.
    env_.post(delivery_);
    return first_ticket_ + pending_.size() - 1;
}

void MemoryNode::perform(const Ask& ask, Pending& result) {
    auto at = resources_.find(ask.resource);
    if (at == resources_.end() && spare_.empty()) {
        at = resources_.emplace(ask.resource, Resource{}).first;
    } else if (at == resources_.end()) {
        spare_.back().key().assign(ask.resource);
        at = resources_.insert(std::move(spare_.back())).position;
        spare_.pop_back();
    }
    result.answer.vote = step(ask, at->second, result);
    sweep(at);
    // Each step adds at most one resource and checks three, so expired ones cannot pile up.
    for (int i = 0; i < 3 && !resources_.empty(); ++i) {
        if (cursor_ == resources_.end()) cursor_ = resources_.begin();
        sweep(cursor_++);
    }
}

/// "One node, one atomic step" of docs/internals/protocol.md.
NodeVote MemoryNode::step(const Ask& ask, Resource& its, Pending& result) {
    using std::chrono::milliseconds;
    const Instant now = env_.event_now();
    const bool shared = ask.token != nullptr && ask.token->shared();
    const bool held = its.end > now, by_readers = held && its.holder == kReaders;
    const bool ours =
        shared ? by_readers : held && ask.token != nullptr && its.holder == *ask.token;
    const bool counts = its.counter_end > now;
    const auto blocked = [&](Instant until) {
        const auto left = std::chrono::ceil<milliseconds>(until - now).count();
        if (ask.step == Step::acquire) result.answer.value = ask.want_remaining ? left : -1;
        if (ask.step == Step::inspect) result.answer.value = left;
        result.answer.note = shared && ask.step == Step::acquire && (ours || !held) ? "writer"
                             : by_readers                                           ? "readers"
                                                                                    : "";
        if (ask.step != Step::acquire) result.holder = its.holder;
        return NodeVote::refused;
    };
    const auto count = [&](std::int64_t counter) {
        its.counter_end = now + 2 * retention_;  // Rule F4
        return its.counter = counter;
    };
    switch (ask.step) {
        case Step::acquire:
            if (held && !(shared && ours)) return blocked(its.end);
            if (shared && its.writer_end > now) return blocked(its.writer_end);
            if (ask.fence) {  // Rules F1, F3: a new counter starts at the time in microseconds.
                const std::int64_t least = counts ? 0 : env_.wall_now().count() / 1000;
                result.answer.counter = count(std::max(least, its.counter + 1));
            }
            return set_lease(ask, its);
        case Step::raise:  // Rules F2 and C4
            if (!ours || !counts || (!shared && its.counter > ask.counter)) return NodeVote::absent;
            count(std::max(its.counter, ask.counter));
            return NodeVote::granted;
        case Step::repair:  // Rule H1: the counter is left alone.
            if (held && !(shared && ours)) return blocked(its.end);
            return set_lease(ask, its);
        case Step::extend:
        case Step::release:
            if (ours) return set_lease(ask, its);
            break;
        case Step::inspect:
            result.answer.counter = counts ? its.counter : 0;
            break;
        case Step::read_mark:
            return read_mark(its, result);
        case Step::write_mark:
            if (!its.mark || its.mark->until < ask.mark->until) its.mark.reset(new Mark(*ask.mark));
            return NodeVote::granted;
        case Step::announce:
            return announce(ask, its);
        case Step::line:  // It has one client.
            return NodeVote::failed;
        case Step::survey:
            return survey(ask, result.mark);
        case Step::swap:
            return held ? swap_token(ask, its, result.answer) : NodeVote::absent;
    }
    return held ? blocked(its.end) : NodeVote::absent;
}

NodeVote MemoryNode::read_mark(const Resource& its, Pending& result) const {
    if (!its.mark || its.mark->until <= env_.event_now()) return NodeVote::absent;
    result.mark = its.mark->text;
    result.answer.until = its.mark->until;
    return NodeVote::refused;
}

NodeVote MemoryNode::survey(const Ask& ask, std::string& taken) const {
    std::string name;
    for (int slot = 0; slot < ask.slots; ++slot) {
        const auto found = resources_.find(name.assign(ask.resource).append(std::to_string(slot)));
        taken += found != resources_.end() && found->second.end > env_.event_now() ? '1' : '0';
    }
    return NodeVote::granted;
}

NodeVote MemoryNode::announce(const Ask& ask, Resource& its) {
    const Instant now = env_.event_now();
    const bool by_readers = its.end > now && its.holder == kReaders;
    if (ask.ttl == Nanos{0} || by_readers) its.writer_end = now + ask.ttl;
    return NodeVote::granted;
}

NodeVote MemoryNode::swap_token(const Ask& ask, Resource& its, Answer& answer) {
    if (its.holder != (ask.former.shared() ? kReaders : ask.former)) return NodeVote::refused;
    Instant end = ask.former.shared() ? Instant{} : its.end;
    for (const auto& [reader, until] : its.readers) {
        if (reader == ask.former) end = until;
    }
    const Nanos left = end - env_.event_now();
    if (left <= Nanos{0}) return NodeVote::absent;
    answer.value = std::chrono::ceil<std::chrono::milliseconds>(left).count();
    answer.counter = its.counter_end > env_.event_now() ? its.counter : 0;
    if (ask.former == *ask.token) return NodeVote::granted;
    if (ask.fence) {  // Rule C6
        const std::int64_t least = answer.counter != 0 ? 0 : env_.wall_now().count() / 1000;
        answer.counter = its.counter = std::max(least, its.counter + 1);
        its.counter_end = env_.event_now() + 2 * retention_;
    }
    (void)set_lease({.step = Step::release, .resource = {}, .token = &ask.former}, its);
    const Nanos ttl = ask.ttl > Nanos{0} ? ask.ttl : left;
    return set_lease({.step = Step::acquire, .resource = {}, .token = ask.token, .ttl = ttl}, its);
}

/// Begins, extends or ends the lease of the token. A shared lock ends with its last lease.
NodeVote MemoryNode::set_lease(const Ask& ask, Resource& its) {
    const Instant now = env_.event_now();
    const bool begins = ask.step == Step::acquire || ask.step == Step::repair;
    const auto set = [&](Instant& end) {  // Rule E2: an extension never shortens.
        end = ask.step == Step::release ? Instant{} : std::max(end, now + ask.ttl);
    };
    its.holder = ask.token->shared() ? kReaders : *ask.token;
    if (!ask.token->shared() || (*ask.token == kReaders && ask.step == Step::release)) {
        // A writer, or all readers at once.
        its.readers.clear();
        set(its.end);
    } else {
        auto lease = std::ranges::find(its.readers, *ask.token, &std::pair<Token, Instant>::first);
        if (lease == its.readers.end() && !begins) return NodeVote::absent;
        if (lease == its.readers.end()) lease = its.readers.emplace(lease, *ask.token, now);
        set(lease->second);
        std::erase_if(its.readers, [now](const auto& each) { return each.second <= now; });
        its.end = {};
        for (const auto& each : its.readers) its.end = std::max(its.end, each.second);
    }
    return NodeVote::granted;
}

/// Removes the resource if all of its parts have ended.
void MemoryNode::sweep(Resources::iterator at) {
    Resource& its = at->second;
    const Instant mark_end = its.mark ? its.mark->until : Instant{};
    if (std::max({its.end, its.writer_end, its.counter_end, mark_end}) > env_.event_now()) return;
    its = {};
    if (cursor_ == at) ++cursor_;
    auto node = resources_.extract(at);
    if (spare_.size() < 1024) spare_.push_back(std::move(node));
}

void MemoryNode::deliver() {
    if (!settled_ && events_ != nullptr) {
        settled_ = true;
        events_->on_node_changed(index_);
    }
    // Questions that arrive meanwhile are answered in a later event, so that no caller can hold the
    // loop.
    const auto count = pending_.size();
    for (std::size_t i = 0; i < count; ++i) {
        auto [to, tag, answer, holder, mark] = std::move(pending_[i]);
        answer.text = holder == Token{} ? mark : holder.view();
        if (answer.vote == NodeVote::failed) answer.cause = &cause_;
        if (to != nullptr) to->on_answer(tag, answer);
    }
    first_ticket_ += count;
    pending_.erase(pending_.begin(), pending_.begin() + static_cast<std::ptrdiff_t>(count));
    if (!pending_.empty()) env_.post(delivery_);
}

void MemoryNode::give_up(Ticket ticket, bool /*unresponsive*/) {
    // For a ticket that was answered, the subtraction wraps around, beyond the range.
    const auto index = ticket - first_ticket_;
    if (index < pending_.size()) pending_[index].to = nullptr;
}

void MemoryNode::undo(std::string_view resource, const Token& token, Nanos /*ttl*/) {
    // Rule A6. This works even after close().
    if (!resources_.contains(resource)) return;
    Pending ignored;
    perform({.step = Step::release, .resource = resource, .token = &token}, ignored);
}

void MemoryNode::close() {
    // Steps that were already executed still get their true answers.
    state_ = State::closed;
    cause_ = {CauseClass::closed, "the service is closing"};
}

NodeStatus MemoryNode::status() const {
    NodeStatus status;
    status.label = label_;
    status.kind = "memory";
    status.ready = ready();
    status.cause = cause_;
    status.backlog = pending_.size();
    status.warning =
        "memory: nodes belong to one service: another service does not see their locks, even in "
        "the same process";
    return status;
}

}  // namespace quorumlock::nodes
