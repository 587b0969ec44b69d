// The part of RedisNode that keeps a server from voting while it may have lost locks. Rules G1 to
// G4, G6, and G10 to G12.
#include <algorithm>
#include <utility>
#include <vector>

#include "lib/nodes/redis/guard_texts.h"
#include "lib/nodes/redis/record_text.h"
#include "lib/nodes/redis/redis_node.h"

namespace quorumlock::nodes {

// ---- a new connection ----

std::optional<FormerPrimary> RedisNode::former_primary() const {
    if (!find_predecessor_ || !connector_.server().has_history) return std::nullopt;
    return find_predecessor_(connector_.server().former_replication_id);
}

std::optional<Instant> RedisNode::saw_granting(
    std::optional<std::string_view> replication_id) const noexcept {
    const KnownServer& known = connector_.known_server();
    if (replication_id ? known.former().replication_id() != *replication_id
                       : !known.former().known())
        return std::nullopt;
    return known.granting_at();
}

/// Rule G6. The kind is `none` if the server may vote.
Cause RedisNode::why_unfit(const ServerIdentity& identity) const {
    const ServerInfo& server = connector_.server();
    if (options_.refuses_unguarded) {
        if (!identity.hidden.empty())
            return {CauseClass::rejected, unguarded_text(identity.hidden)};
        if (identity.unsure_of_database) return {CauseClass::rejected, kUnsureOfDatabase};
        if (may_evict(server))
            return {CauseClass::rejected,
                    evicting_text(server.eviction_policy, /*is_strict=*/true)};
    }
    // A lock has a shorter TTL than most keys of a cache.
    if (options_.guard != RestartGuard::off && server.has_maxmemory &&
        server.eviction_policy == "volatile-ttl")
        return {CauseClass::rejected, evicting_text(server.eviction_policy, /*is_strict=*/false)};
    return {};
}

/// Rules G1, G2: the service decides whether the server may vote, because it knows the other nodes.
Verdict RedisNode::on_candidate(const Candidate& candidate) {
    const ServerInfo& server = connector_.server();
    ServerIdentity identity = candidate.identity;
    // Rule G9. Where SELECT is refused, nobody can have left database 0.
    identity.unsure_of_database =
        server.may_be_pooled && !server.pins_database && connector_.uri().database != 0;
    if (Cause unfit = why_unfit(identity); unfit.kind != CauseClass::none)
        return {.refused = std::move(unfit)};
    clock_.set(server, connector_.round_trip());
    if (server.wall_us > 0) identity.clock_ahead = clock_.ahead();
    commands_->count_from(
        clock_.first_sure_count(server, candidate.promoted_at, commands_->counter_life()));
    const std::vector<RecordEntry> record =
        parse_record(server.record.value_or(""), server, clock_);
    identity.record = record;
    Admission admission = events_->on_handshake(index_, identity);
    if (admission.refused.kind != CauseClass::none)
        return {.refused = std::move(admission.refused)};
    if (!identity.again) has_evicted_ = false;
    if (!identity.again || identity.loss) {
        quarantine_.note_failover(identity.replaced ||
                                  (identity.loss && identity.loss->in_failover));
    }
    // On the first connection to a former replica, a recent promotion cannot be ruled out. Then its
    // keys prove nothing, unless it is the whole majority.
    const bool is_alone = commands_->has_one_node() && options_.guard == RestartGuard::automatic;
    quarantine_.admit(admission, identity.again && !identity.loss,
                      is_alone || candidate.comparable || !server.was_replica);
    if (quarantined()) {
        Cause why;
        describe(Unasked::quarantined, why);
        refuse_waiting(why);
    } else if (candidate.comparable && !identity.again) {
        // The waiting commands were written for the former server.
        refuse_waiting({CauseClass::busy, "another server has taken its place"});
    }
    return {.kill_former = undos_.needs_kill()};
}

// ---- what the service decides later ----

void RedisNode::end_quarantine() {
    if (!quarantine_.end()) return;
    // It leaves the memo now, because the program may exit after one lock.
    if (mark().own() && mark().own()->mark.shows_loss()) exchange_mark();
    notify();
}

void RedisNode::set_quarantine(std::string_view run_id, Instant until) {
    if (!known_server().admitted(run_id) || connector_.closed()) return;
    if (until <= env_.event_now()) return end_quarantine();
    quarantine_.last_until(until);
    watch_mark();
    notify();
}

void RedisNode::update_record(std::span<const RecordEntry> entries) {
    const bool has_room = !silence_.unresponsive() && pipeline_.backlog() < options_.max_backlog;
    if (connector_.ready() && connector_.server().record && has_room)
        sender_.update_record(entries);
    // The record is renewed while locks are in use, and these need the mark too.
    if (mark().is_old(env_.event_now())) exchange_mark();
}

// ---- the mark of the connected server ----

void RedisNode::keep_mark_at(std::string key) {
    if (!mark().set_key(std::move(key)) || !connector_.ready()) return;
    const auto data = connector_.admission().data();
    if (data && !quarantined() && !mark().own())
        mark().open(*data, clock_.to_server(env_.event_now()));
    exchange_mark();
}

void RedisNode::watch_mark() {
    const Instant now = env_.event_now();
    // An address may move to a server that has run for long, with old counters (rule F3).
    if (const auto& own = mark().own())
        commands_->count_from(in_us(std::min<Nanos>(own->mark.since, clock_.to_server(now))));
    if (connector_.ready() && !mark_alarm_.armed() && mark().is_watched(quarantined(), now))
        env_.arm(mark_alarm_, now + KeptMark::kBetweenReads);
}

void RedisNode::exchange_mark() {
    if (replies() && pipeline_.backlog() < options_.max_backlog) {
        const std::string command = mark().exchange(quarantined(), env_.event_now());
        if (!command.empty()) sender_.exchange_mark(command);
    }
    watch_mark();
}

void RedisNode::on_reply_to(requests::ExchangeMark, const resp::Value& reply) {
    if (reply.type != resp::Type::string && reply.type != resp::Type::error) return on_bad_reply();
    finish({});
    if (reply.type == resp::Type::error) {
        if (reply.text.starts_with("MOVED ")) suspect_map();
        const ErrorMeaning& meaning = classify(reply.text);
        // A server that has lost its role or the key's slot gets a new connection or key first.
        return mark().on_error(meaning.forbidden() || meaning.what == ServerError::wrongtype ||
                               meaning.is_replica() || reply.text.starts_with("MOVED "));
    }
    const KeptMark::News news = mark().on_reply(reply.text);
    if (news.has_changed) {
        const protocol::ServerMark& known = mark().own()->mark;
        const ServerLoss loss =
            *loss_in(known, std::min(clock_.from_server(known.since), env_.event_now()));
        quarantine_.note_failover(loss.in_failover);
        quarantine_.admit(events_->on_loss(index_, connector_.server().run_id, loss),
                          /*again=*/false, quarantine_.trusts_keys());
        notify();
    }
    if (news.repeats) return exchange_mark();
    watch_mark();
}

}  // namespace quorumlock::nodes
