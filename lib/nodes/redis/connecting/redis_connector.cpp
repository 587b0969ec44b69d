#include "lib/nodes/redis/connecting/redis_connector.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <utility>
#include <vector>

#include "lib/base/bounds.h"
#include "lib/base/cause_parts.h"
#include "lib/base/check.h"
#include "lib/base/phrases.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/cause_advice.h"
#include "lib/nodes/redis/connecting/address_advice.h"
#include "lib/nodes/redis/endpoints/endpoint_watch.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/nodes/redis/sentinel/sentinel_watch.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

using resp::Type;
using std::chrono::milliseconds;

namespace {

/// How long the other addresses of a name may take to reply, besides four round trips.
constexpr Nanos kOthersMayTake = milliseconds(100);

std::string being_replaced(const NodeUri& uri) {
    if (!uri.by_sentinel()) return "another endpoint claims to be the primary";
    return "the Sentinels are replacing the primary " + uri.primary;
}

}  // namespace

RedisConnector::RedisConnector(NodeUri uri, const NodeOptions& options, env::Env& env,
                               ConnectorEvents& events)
    : uri_(std::move(uri)),
      options_(options),
      env_(env),
      events_(events),
      session_(uri_, options.connect_timeout, env, *this) {
    session_.keep_slow_connections();
    PrimaryWatch::Events& self = *this;
    if (uri_.by_sentinel()) {
        watch_ = std::make_unique<SentinelWatch>(uri_, options.connect_timeout, env, self);
    } else if (uri_.locates_primary()) {
        watch_ = std::make_unique<EndpointWatch>(uri_, options.connect_timeout, env, self);
    }
    expect_first_answer();
}

void RedisConnector::expect_first_answer() {
    if (!watch_ || !uri_.host.empty()) {
        CauseParts parts{.kind = CauseClass::unreachable,
                         .what = "has not answered yet" + session_.place(),
                         .failure = FailureCode::nothing_heard_yet};
        add_address_advice(parts, uri_);
        cause_ = parts.cause();
    } else if (uri_.by_sentinel()) {
        cause_ = connection_failure(FailureCode::nothing_heard_yet, "no Sentinel has answered yet");
    } else {
        cause_ = connection_failure(FailureCode::no_primary_yet,
                                    "no endpoint has answered as the primary yet");
    }
    add_likely_causes(cause_, options_.connect_timeout);
}

void RedisConnector::add_progress(Cause& copy) const {
    if (admission_.is_on_probation()) {
        copy = {CauseClass::busy,
                "is new or has lost its data, and waits 2 s for clients that have used it before"};
        return;
    }
    // It is about to vote, so a new service's first call waits for it (rule A12).
    const bool is_asked = phase_ == Phase::admitting && admission_.is_asking(env_.event_now());
    if (is_asked && copy.kind == CauseClass::unreachable)
        copy = {CauseClass::busy,
                "has answered, and is being asked whether it may have lost locks"};
    if (phase_ == Phase::locating ? watch_->has_mute_server() : session_.is_mute())
        explain_first_wait(copy, uri_.scheme_suffix, options_.connect_timeout);
}

void RedisConnector::open() {
    QL_CHECK(phase_ == Phase::fresh);
    start_attempt();
}

void RedisConnector::reconnect(Cause why, Instant last_alive, bool at_once) {
    QL_CHECK(phase_ == Phase::ready);
    former_connection_.on_lost(server().client_id, server().run_id);
    session_.drop();
    name_.stop();
    successor_.stop();
    known_.on_lost(last_alive);
    cause_ = std::move(why);
    wait_for_next_attempt(at_once);
}

void RedisConnector::skip_back_off(Urgency urgency) {
    if (phase_ == Phase::locating || phase_ == Phase::confirming)
        return watch_->probe_if_silent(urgency);
    if (awaits_probation()) return;
    if (phase_ == Phase::loading && alarm_.armed()) env_.arm(alarm_, env_.event_now());
    if (phase_ != Phase::waiting) {
        if (watch_ && urgency.lock_expires) watch_->probe_if_silent(urgency);
        return session_.probe_if_silent(urgency);
    }
    const bool is_rejected = ReconnectPacer::keeps_back_off(cause_.kind);
    if (!awaits_password_ && is_rejected && !has_new_password()) return;
    const Instant soon = pacer().earliest_attempt(env_.event_now());
    if (!alarm_.armed() || soon < alarm_.when()) env_.arm(alarm_, soon);
}

bool RedisConnector::has_new_password() const {
    std::string password;
    Cause unread;
    return read_secret(uri_, env_, password, unread) && password != session_.password();
}

void RedisConnector::start_over() {
    if (phase_ == Phase::fresh || phase_ >= Phase::ready) return;
    others_.reset();
    session_.drop();
    if (watch_) watch_->stop();
    pacer().on_new_password();
    wait_for_next_attempt(/*at_once=*/true);
}

void RedisConnector::skip_probation() {
    if (!admission_.is_on_probation()) return;
    admission_.skip_probation();
    if (awaits_probation()) env_.arm(alarm_, env_.event_now());
}

void RedisConnector::set_named(bool named) {
    const bool resumes = !std::exchange(named_, named) && named;
    if (resumes && phase_ == Phase::waiting) start_attempt();
}

void RedisConnector::close() {
    name_.stop();
    successor_.stop();
    phase_ = Phase::closed;
    admission_.end_attempt();
    others_.reset();
    if (watch_) watch_->stop();
    env_.disarm(alarm_);
    session_.drop();
    cause_ = {CauseClass::closed, "the service is closed"};
}

// ---- an attempt, step by step ----

void RedisConnector::start_attempt() {
    env_.disarm(alarm_);
    admission_.end_attempt();
    if (!named_) {  // A stranger may get the address of a former member (N15).
        cause_ = {CauseClass::unreachable, "is no longer a primary of the cluster"};
        blames_provider_ = false;
        return events_.on_attempt_failed(cause_);
    }
    if (cluster_met_ != nullptr && cluster_met_->armed()) return on_cluster();
    const std::optional<Cause> refusal = events_.on_connecting();
    if (!refusal) return await_password();  // The provider has not returned yet (N22).
    awaits_password_ = false;
    if (std::exchange(blames_provider_, false)) expect_first_answer();
    attempt_cause_ = *refusal;
    if (refusal->kind != CauseClass::none) return end_attempt();
    Cause why;
    if (!session_.read_password(why)) return address_failed(std::move(why));
    unconfirmed_ = watch_ && watch_->has_just_located();
    phase_ = watch_ && !unconfirmed_ ? Phase::locating : Phase::connecting;
    if (phase_ == Phase::locating) return watch_->locate();
    session_.connect();
}

void RedisConnector::await_password() {
    if (phase_ == Phase::fresh) {
        cause_ = {CauseClass::unreachable, kAwaitsPassword};
        blames_provider_ = true;
    }
    phase_ = Phase::waiting;
    awaits_password_ = true;
}

void RedisConnector::on_primary(const HostAndPort& place) {
    failover_since_.reset();
    if (phase_ == Phase::locating) {
        const bool is_first = uri_.host.empty();
        if (place.host != uri_.host) uri_.last_address.clear();
        uri_.host = place.host;
        uri_.port = place.port;
        if (is_first) expect_first_answer();
        phase_ = Phase::connecting;
        return session_.connect();
    }
    if (place != HostAndPort{uri_.host, uri_.port}) return on_primary_deposed();
    if (phase_ != Phase::confirming) return;
    phase_ = Phase::handshaking;
    unconfirmed_ = false;
    confirmed_replicas_ = server().replicas;
    if (is_handshake_stale()) return greet();
    ask_other_addresses();
}

void RedisConnector::on_connected() {
    env_.disarm(alarm_);
    others_.reset();
    // A probe has replaced the connection, so the watch's open answer is ignored.
    if (phase_ == Phase::confirming) unconfirmed_ = true;
    confirmed_replicas_.reset();
    greet();
}

void RedisConnector::greet() {
    phase_ = Phase::handshaking;
    greeted_at_ = env_.event_now();
    fresh_until_ = greeted_at_ + options_.connect_timeout;
    admission_.begin(greeted_at_);
    session_.greet(handshake_.begin(uri_, session_.password(), options_.client_name,
                                    admission_.record_key(), admission_.mark().key()));
}

void RedisConnector::on_handshake_reply(const resp::Value& reply) {
    if (handshake_.unanswered() && !is_handshake_stale())
        note_round_trip(env_.event_now() - greeted_at_);
    const auto progress = handshake_.on_reply(reply);
    if (progress == RedisHandshake::Progress::more) return;
    // Without a look-up, only its run_id shows that this is still our server (N17).
    if (session_.guessed() && !known_.admitted(handshake_.server().run_id)) {
        uri_.last_address.clear();
        return address_failed({CauseClass::unreachable, "another server has its last address"});
    }
    known_.info() = handshake_.server();
    if (progress == RedisHandshake::Progress::failed) {
        if (server().in_cluster && uri_.automatic) return on_cluster();
        known_.on_handshake_failed();
        if (reply.type == Type::error && is_unavailable(reply.text))
            return await_loading(handshake_.cause());
        return address_failed(handshake_.cause());
    }
    // The server's clock and age are only as exact as its reply was prompt.
    if (is_handshake_stale()) return greet();
    perform(admission_.on_handshake(env_.event_now()));
}

void RedisConnector::perform(ServerAdmission::Next next) {
    using enum ServerAdmission::Next::Action;
    switch (next.action) {
        case ask:
            session_.restart_wait();
            [[fallthrough]];
        case complete:
            phase_ = Phase::admitting;
            return session_.write(next.command);
        case confirm:
            phase_ = Phase::handshaking;
            return confirm_primary();
        case wait:
            phase_ = Phase::admitting;
            session_.end_wait();
            env_.arm(alarm_, next.until);
            return events_.on_probation();
        case admit:
            return offer_candidate();
        case fail:
            if (next.until == Instant{}) return address_failed(std::move(next.cause));
            // The connection stays, and gets another handshake then.
            phase_ = Phase::admitting;
            session_.end_wait();
            env_.arm(alarm_, next.until);
            note_failure(std::move(next.cause));
            return report_failure();
        case impossible:
            return address_failed(bad_reply());
    }
}

void RedisConnector::confirm_primary() {
    // Asking slow Sentinels after each repeated handshake would make that one stale too.
    const bool is_confirmed = !watch_ || confirmed_replicas_ == server().replicas;
    if (!unconfirmed_ && (is_confirmed || !watch_->may_be_outdated(server().replicas)))
        return ask_other_addresses();
    phase_ = Phase::confirming;  // within the handshake's time limit
    watch_->locate();
}

/// Two primaries behind one name would grant the same lock (G2). The limit includes some round
/// trips, for distant servers.
void RedisConnector::ask_other_addresses() {
    std::vector<std::string> others = session_.addresses();
    if (!others.empty()) std::erase(others, session_.address());
    if (others.empty() || server().run_id.empty()) return on_others_known();
    const Nanos limit = kOthersMayTake + 4 * round_trip_;
    fresh_until_ = env_.event_now() + limit + options_.connect_timeout;  // the handshake goes on
    others_ = std::make_unique<OtherAddresses>(others, server().run_id, limit, uri_,
                                               session_.password(), env_, others_known_);
}

void RedisConnector::on_others_known() {
    if (others_ && !others_->other().empty()) {
        return address_failed(
            {CauseClass::rejected,
             uri_.host + " resolves to different servers, " + session_.address() + " and " +
                 others_->other() +
                 ": each of them would grant the same lock. Name each server by a "
                 "name or address of its own; " +
                 phrase::kStableHosts});
    }
    if (others_) session_.restart_wait();  // That time was not the server's.
    others_.reset();
    perform(admission_.on_confirmed(env_.event_now(), events_.former_primary()));
}

/// Rules G1, G2: the service decides whether the server may vote, because it knows the other nodes.
void RedisConnector::offer_candidate() {
    if (is_handshake_stale()) return greet();
    Verdict verdict = events_.on_candidate(admission_.candidate(env_.event_now()));
    if (closed()) return;
    if (verdict.refused.kind != CauseClass::none) return address_failed(std::move(verdict.refused));
    known_.on_admitted();
    admission_.on_admitted(env_.event_now());
    settle(verdict.kill_former);
}

/// Kills the former connection. Otherwise an ACQUIRE that is still on its way could run after its
/// undo (rule N6).
void RedisConnector::settle(bool kill_former) {
    const std::optional<Former> fate =
        former_connection_.settle(server().run_id, known_.behind_proxy(), kill_former);
    if (fate) return become_ready(*fate);
    phase_ = Phase::settling;  // within the handshake's time limit
    const resp::Decimal id(former_connection_.to_kill());
    session_.write(resp::command({"CLIENT", "KILL", "ID", id.view()}));
}

void RedisConnector::on_kill_reply(const resp::Value& reply) {
    const std::optional<Former> fate = former_connection_.on_kill_reply(reply);
    if (fate) return become_ready(*fate);
    address_failed(reply.type == Type::error ? cause_of(reply.text) : bad_reply());
}

void RedisConnector::become_ready(Former former) {
    phase_ = Phase::ready;
    known_.on_ready(env_.event_now());
    session_.end_wait();
    former_connection_.forget();
    pacer().on_ready();
    cause_ = {};
    uri_.last_address = session_.by_name() && !server().run_id.empty() ? session_.address() : "";
    name_.start(session_, server().run_id);
    successor_.start(server().run_id, options_.connect_timeout + silence_timeout());
    events_.on_ready(former);
}

// ---- a server that is slow or loading ----

/// Callers get their error now. But a new connection would queue up behind this one, and double the
/// server's work, so the attempt goes on (N23).
void RedisConnector::on_overdue(const Cause& cause) {
    if (others_) return;                        // They have a limit of their own.
    if (!named_) return address_failed(cause);  // It gets no probes (N15).
    if (phase_ != Phase::confirming) {
        if (!confirm_silent_primary() && uri_.by_sentinel()) unconfirmed_ = true;
        session_.probe();
    }
    // Only the first time limit of a handshake ends at fresh_until_.
    const bool is_first = phase_ == Phase::handshaking && attempt_cause_.kind == CauseClass::none;
    const auto paused =
        is_first ? own_pause(cause.kind, env_.event_now() - fresh_until_) : std::nullopt;
    note_failure(paused.value_or(cause));
    report_failure();
}

/// The server's one thread also loads its data, so it is spared further handshakes (N23).
void RedisConnector::await_loading(const Cause& cause) {
    phase_ = Phase::loading;
    skipped_replies_ = handshake_.replies_due();
    if (skipped_replies_ == 0) plan_loading_ping();
    note_failure(cause);
    report_failure();
}

void RedisConnector::on_loading_reply(const resp::Value& reply) {
    if (alarm_.armed()) return address_failed(bad_reply());  // Nothing was asked.
    if (skipped_replies_ > 0) {
        if (--skipped_replies_ == 0) plan_loading_ping();
    } else if (reply.type == Type::error && is_unavailable(reply.text)) {
        plan_loading_ping();
    } else {
        greet();
    }
}

void RedisConnector::plan_loading_ping() { env_.arm(alarm_, back_off()); }

// ---- how it fails ----

void RedisConnector::on_no_primary(const Cause& cause) {
    if (phase_ != Phase::locating && phase_ != Phase::confirming) return;
    attempt_cause_ = cause;
    if (uri_.by_sentinel())
        attempt_cause_ = with_lead(
            std::format("no Sentinel says where the primary {} is: ", uri_.primary), cause);
    if (phase_ == Phase::confirming && watch_->has_slow_server()) {
        watch_->locate();  // The primary need not pay another handshake for slow Sentinels.
        return report_failure();
    }
    session_.drop();
    end_attempt();
}

bool RedisConnector::report_cluster() {
    if (cluster_met_ != nullptr) env_.arm(*cluster_met_, env_.event_now());
    return cluster_met_ != nullptr;
}

void RedisConnector::on_cluster() {
    report_cluster();
    session_.drop();
    attempt_cause_ = {CauseClass::busy, "is a cluster, whose primaries are not known yet"};
    end_attempt();
}

/// Rule N12. A failover usually takes a second, so a new client waits for it as for a slow server.
void RedisConnector::on_failover_pending() {
    if (phase_ != Phase::locating) return on_primary_deposed();
    const Instant now = env_.event_now();
    if (!failover_since_) failover_since_ = now;
    const Nanos waited = now - *failover_since_;
    cause_ = attempt_cause_ = {CauseClass::busy, being_replaced(uri_)};
    phase_ = Phase::waiting;
    env_.arm(alarm_, pacer().on_failover_pending(waited, now));
    const bool is_first = greeted_at_ == Instant{};
    if (!is_first || waited >= options_.connect_timeout) events_.on_attempt_failed(attempt_cause_);
}

void RedisConnector::on_primary_deposed() {
    if (phase_ == Phase::ready)
        return events_.on_deposed({CauseClass::broken, being_replaced(uri_)});
    if (phase_ < Phase::connecting || closed()) return;
    others_.reset();
    session_.drop();
    wait_for_next_attempt(/*at_once=*/false);
}

/// New clients reach the other server, so this one must follow them (N16).
void RedisConnector::on_name_moved() {
    // Forget the address, or a slow look-up would lead back to the former server (rule N17).
    uri_.last_address.clear();
    events_.on_deposed({CauseClass::broken, uri_.host + " leads to another server now"});
}

void RedisConnector::on_successor() {
    events_.on_deposed({CauseClass::broken, "refuses writes, and may have a successor"});
}

void RedisConnector::on_disconnected(const Cause& cause) {
    if (phase_ == Phase::ready) {
        events_.on_broken({CauseClass::broken, cause.text, cause.parts});
    } else {
        address_failed(cause);
    }
}

void RedisConnector::address_failed(Cause cause) {
    others_.reset();
    if (session_.name_lacks(uri_.last_address)) uri_.last_address.clear();
    pacer().on_failed(cause.kind, greeted_at_, env_.event_now());
    note_failure(std::move(cause));
    env_.disarm(alarm_);
    phase_ = Phase::connecting;
    if (!session_.try_next()) end_attempt();
}

void RedisConnector::note_failure(Cause cause) {
    excuse_failover(cause, /*is_replica=*/server().role == "replica");
    // At an unconfirmed address, a refusal may come from another server, and says nothing about our
    // configuration.
    if (session_.guessed()) cause.kind = CauseClass::unreachable;
    if (needs_a_person(cause.kind)) cause_ = cause;  // The next address may be silent for long.
    // An error from a server says more than a failed connection.
    if (cause.kind != CauseClass::unreachable || attempt_cause_.kind == CauseClass::none ||
        attempt_cause_.kind == CauseClass::unreachable) {
        attempt_cause_ = std::move(cause);
    }
}

void RedisConnector::report_failure() {
    admission_.end_attempt();
    add_likely_causes(attempt_cause_, options_.connect_timeout);
    cause_ = attempt_cause_;
    blames_provider_ = false;
    events_.on_attempt_failed(attempt_cause_);
}

void RedisConnector::end_attempt() {
    report_failure();
    if (!closed()) wait_for_next_attempt(/*at_once=*/false);
}

void RedisConnector::wait_for_next_attempt(bool at_once) {
    phase_ = Phase::waiting;
    if (at_once) pacer().end_back_off(env_.event_now());
    env_.arm(alarm_, at_once ? env_.event_now() : back_off());
}

// ---- which step an event belongs to ----

void RedisConnector::on_heard() {
    if (phase_ == Phase::ready) events_.on_heard();
}

resp::Size RedisConnector::next_reply_size() {
    const bool is_map = uri_.in_cluster && (phase_ == Phase::ready ? events_.awaits_slots()
                                                                   : handshake_.awaits_slots());
    return is_map ? resp::Size::large : resp::Size::ordinary;
}

void RedisConnector::on_reply(const resp::Value& reply) {
    if (phase_ == Phase::ready) return events_.on_reply(reply);
    if (phase_ == Phase::settling) return on_kill_reply(reply);
    if (phase_ == Phase::loading) return on_loading_reply(reply);
    if (awaits_probation()) return address_failed(bad_reply());  // Nothing was asked.
    if (phase_ == Phase::admitting) return perform(admission_.on_reply(reply, env_.event_now()));
    on_handshake_reply(reply);
}

void RedisConnector::on_alarm() {
    if (phase_ == Phase::waiting) return start_attempt();
    if (phase_ == Phase::loading) session_.greet(resp::command({"PING"}));
    if (phase_ != Phase::admitting) return;
    // The probation is over, and the mark shows whether a former client has come meanwhile.
    session_.begin_wait();
    greet();
}

// ---- about the ready connection ----

/// A replica disconnects when it is promoted, which may be before anybody announces that (N12).
bool RedisConnector::lost_a_replica(std::string_view info) {
    if (!watch_) return false;
    const std::int64_t replicas = info_number(info, "connected_slaves", 0);
    const bool fewer = std::exchange(known_.info().replicas, replicas) > replicas;
    const std::optional<std::int64_t> departures = replica_departures(info);
    const bool left = departures && server().departures && departures != server().departures;
    if (!fewer && !left) return false;
    watch_->suspect_failover();
    return true;
}

bool RedisConnector::suspect_successor() {
    if (watch_ || session_.by_name()) return true;
    // A member's successor has another address, and a Unix socket has none.
    if (!uri_.in_cluster && !session_.address().empty()) successor_.on_refusal();
    return false;
}

void RedisConnector::excuse_failover(Cause& cause, bool is_replica) const {
    // An address that has led to a primary may lead to its successor soon, as a virtual IP does.
    const bool may_move = known_.former().known() && (session_.by_name() || is_replica);
    const bool moves = watch_ || uri_.in_cluster || may_move;
    if (moves && cause.kind == CauseClass::not_primary) cause.kind = CauseClass::busy;
}

Cause RedisConnector::bad_reply() const {
    return advised(CauseClass::broken, "the server gave a reply that its command cannot have",
                   std::format("is something else listening at {}?", session_.where()));
}

std::string RedisConnector::remarks() const {
    std::string all = server().note;
    add_remark(all, former_connection_.remark());
    if (watch_) add_remark(all, watch_->remark());
    return all;
}

}  // namespace quorumlock::nodes
