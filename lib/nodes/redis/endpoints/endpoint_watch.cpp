#include "lib/nodes/redis/endpoints/endpoint_watch.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/connecting/seed_question.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

namespace {

constexpr Nanos kEndpointPoll = std::chrono::seconds(1);
/// While there is no primary, the connection to a replica is used for this long.
constexpr Nanos kReplicaLinkLasts = std::chrono::seconds(2);
constexpr const char* kCluster = "a cluster";
constexpr const char* kReplica = "is a replica";
constexpr const char* kReplicaInFailover = "is a replica, and its FAILOVER has not finished";

/// Returns the reply to HELLO as a line of INFO, if it shows that the server is not a primary.
std::string_view lesser_role_in(const resp::Value& hello) {
    for (std::size_t i = 0; hello.type == resp::Type::array && i + 1 < hello.size; i += 2) {
        const std::string_view key = hello.elements[i].text, value = hello.elements[i + 1].text;
        if (key == "mode" && value == "sentinel") return "redis_mode:sentinel\n";
        if (key == "role" && value == "replica") return "role:replica\n";
    }
    return "";
}

/// Appends the cause of one endpoint to those of the others.
void add_to_list(CauseParts& all, std::string_view label, const Cause& cause, bool is_last) {
    const CauseParts one = CauseParts::of(cause);
    all.append(std::format("{}{}: ", all.is_list ? "; " : "", label));
    all.is_list = true;
    // Advice that the next endpoint follows at once stays with its own endpoint.
    if (!one.advice.empty() && (is_last || !one.after.empty())) {
        all.append(one.what);
        all.advise(one.advice);
        all.append(one.after);
    } else {
        all.append(cause.text);
    }
    if (!one.reply.empty()) {  // A server's error says more than the failed connections before it.
        all.reply += one.reply + " ";
        all.failure = FailureCode::none;
        all.address = AddressDoubt::none;
        all.never_sent = false;
    }
    all.failure = std::min(all.failure, one.failure);
    all.address = std::min(all.address, one.address);
    if (!one.scheme_suffix.empty()) all.scheme_suffix = one.scheme_suffix;
    all.never_sent = all.never_sent || one.never_sent;
    all.is_replica = all.is_replica || one.is_replica;
}

}  // namespace

EndpointWatch::EndpointWatch(const NodeUri& uri, Nanos limit, env::Env& env, Events& events)
    : limit_(limit), env_(env), events_(events) {
    for (const HostAndPort& place : uri.seeds) {
        NodeUri access = seed_access(uri);
        access.host = place.host;
        access.port = place.port;
        access.label = access.place();
        links_.emplace_back(*this, std::move(access));
    }
}

void EndpointWatch::stop() {
    locating_ = false;
    trusted_.clear();
    env_.disarm(decision_timer_);
    for (Link& link : links_) link.stop();
}

/// After the loss of a primary, connections are usually replaced: the same fault may have silently
/// killed them.
void EndpointWatch::locate() {
    const bool had_primary = !std::exchange(trusted_, {}).empty();
    locating_ = true;
    met_unfinished_failover_ = false;
    asked_at_ = env_.event_now();
    env_.disarm(decision_timer_);
    for (Link& link : links_) {
        link.awaited = true;
        // A handshake that is under way is not thrown away, nor is a slow server's connection.
        const bool is_kept = link.late || link.is_new || link.session.was_slow();
        if (link.phase == Link::Phase::idle && (!had_primary || is_kept)) {
            link.ask_again();
        } else if (!is_kept || link.phase == Link::Phase::off) {
            link.connect();
        }
    }
}

/// While one endpoint is silent, another may be promoted.
void EndpointWatch::probe_if_silent(Urgency urgency) {
    for (Link& link : links_) {
        if (locating_ && !link.awaited && fresh_claimant() == nullptr) link.ask_again();
        link.session.probe_if_silent(urgency);
    }
}

/// Endpoints announce nothing, so locate() finds a successor sooner than the polls do. But a
/// primary that has just replied late is overloaded, not frozen, and must not get new connections
/// (N23).
bool EndpointWatch::confirm_silent_primary() {
    return !trusted_.empty() && last_primary_->session.pacer().is_overloaded(env_.event_now());
}

bool EndpointWatch::has_slow_server() const {
    return fresh_claimant() == nullptr && std::ranges::any_of(links_, &Link::is_asking);
}

bool EndpointWatch::has_mute_server() const {
    return std::ranges::any_of(links_, [](const Link& link) { return link.session.is_mute(); });
}

void EndpointWatch::on_answer(Link& link) {
    link.awaited = false;
    env_.arm(link.alarm, env_.event_now() + kEndpointPoll);
    if (!locating_) {
        if (trusted_.empty() || rival_of(trusted_) == nullptr) return;
        // A second primary has appeared. Both could grant the same lock, so neither is trusted
        // (rule G2).
        trusted_.clear();
        return events_.on_primary_deposed();
    }
    const Link* const found = fresh_claimant();
    const auto awaited = [found](auto& each) { return each.awaited && !(found && each.late); };
    if (std::ranges::none_of(links_, awaited)) return decide();
    if (found == nullptr || decision_timer_.armed()) return;
    // Rule N13. A silent endpoint may be a second primary, unless it can be one of the replicas.
    const bool explained =
        found->claim == kCluster ||
        info_number(found->info, "connected_slaves", 0) + 1 >= std::ssize(links_);
    const Instant soon = env_.event_now() + kSeedMoment;
    // If we have seen its promotion, a long connect_timeout must not delay renewals (rule T6).
    const Nanos limit = found->was_replica ? std::min(limit_, kEndpointPoll) : limit_;
    env_.arm(decision_timer_, explained ? soon : std::max(soon, asked_at_ + limit / 2));
}

const EndpointWatch::Link* EndpointWatch::fresh_claimant() const {
    const auto found = std::ranges::find_if(
        links_, [](const Link& link) { return !link.awaited && !link.claim.empty(); });
    return found != links_.end() ? &*found : nullptr;
}

/// A claim stands until its endpoint takes it back, or its connection fails.
const EndpointWatch::Link* EndpointWatch::rival_of(const std::string& claim) const {
    const auto found = std::ranges::find_if(
        links_, [&claim](const Link& link) { return !link.claim.empty() && link.claim != claim; });
    return found != links_.end() ? &*found : nullptr;
}

void EndpointWatch::decide() {
    locating_ = false;
    env_.disarm(decision_timer_);
    for (Link& link : links_) link.late = link.late || link.awaited;
    const Link* const found = fresh_claimant();
    if (found == nullptr) {
        CauseParts all{.what = "no endpoint is a primary: "};
        for (const Link& link : links_) {
            if (link.cause.kind == CauseClass::rejected || all.kind == CauseClass::none)
                all.kind = link.cause.kind;
            add_to_list(all, link.access.label, link.cause, /*is_last=*/&link == &links_.back());
            if (link.replica == Link::Replica::in_failover) met_unfinished_failover_ = true;
        }
        return events_.on_no_primary(all.cause());
    }
    // Drop the claim of a silent primary whose replica was promoted. Waiting for a long time limit
    // could cost the held locks (rule T6).
    for (Link& link : links_) {
        const bool is_silent =
            link.awaited && env_.event_now() - link.connected_at >= kEndpointPoll;
        if (is_silent && found->was_replica) link.claim.clear();
    }
    // Two primaries could grant the same lock, so neither gets the vote (rule G2).
    if (const Link* const rival = rival_of(found->claim)) {
        const bool hidden = found->info.empty() || rival->info.empty();
        return events_.on_no_primary(
            {CauseClass::busy,
             found->access.label + " and " + rival->access.label +
                 (hidden ? " may both be primaries, so neither has the vote. Allow INFO on both"
                         : " both claim to be the primary, so neither has the vote. Make the "
                           "outdated one a replica, which erases its data, or give each "
                           "independent server a URI of its own")});
    }
    if (found->claim == kCluster) return events_.on_cluster();
    trusted_ = found->claim;
    last_primary_ = found;
    // Rule N12: a replica may have been promoted between its reply and that of the primary.
    replicas_ = std::max<std::int64_t>(info_number(found->info, "connected_slaves", 0),
                                       std::ranges::count_if(links_, [](const Link& link) {
                                           return link.replica != Link::Replica::no;
                                       }));
    events_.on_primary({found->access.host, found->access.port});
}

// ---- one endpoint ----

EndpointWatch::Link::Link(EndpointWatch& owner, NodeUri with)
    : all(owner), access(std::move(with)), session(access, owner.limit_, owner.env_, *this) {
    session.keep_slow_connections();
}

void EndpointWatch::Link::connect() {
    all.env_.disarm(alarm);
    phase = Phase::login;
    is_new = true;
    connected_at = all.env_.event_now();
    Cause unread;  // The owner has read the password too, and reports that.
    (void)session.read_password(unread);
    session.connect();
}

/// An endpoint may lead to another server by now, which only a new connection shows. That is most
/// likely for the one that had the primary (N23).
void EndpointWatch::Link::ask_again() {
    if (is_asking()) return;
    const bool may_move = all.last_primary_ == this || all.last_primary_ == nullptr;
    const Nanos lasts = may_move ? kBetweenLogins : kReplicaLinkLasts;
    const Nanos age = all.env_.event_now() - connected_at;
    // A server that was slow to connect is left alone for longer.
    if (phase == Phase::off || age >= std::max(lasts, 4 * connecting_took)) return connect();
    poll();
}

void EndpointWatch::Link::poll() {
    phase = Phase::info;
    session.begin_wait();
    ask({});
}

void EndpointWatch::Link::stop() {
    phase = Phase::off;
    claim.clear();
    all.env_.disarm(alarm);
    session.drop();
}

void EndpointWatch::Link::on_connected() {
    std::string bytes;
    phase = append_auth(bytes, access, session.password()) ? Phase::login : Phase::info;
    ask(std::move(bytes));
}

void EndpointWatch::Link::ask(std::string bytes) {
    info.clear();
    infos_due = 2;
    resp::append_command(bytes, {"INFO", "server"});
    resp::append_command(bytes, {"INFO", "replication"});
    all.env_.disarm(alarm);
    session.greet(bytes);
}

void EndpointWatch::Link::on_reply(const resp::Value& reply) {
    if (phase == Phase::slots) return judge(reply.type == resp::Type::array && reply.size > 0);
    if (phase == Phase::hello) {
        // INFO has shown no role. The endpoint counts as a primary unless HELLO says otherwise
        // (rule G2).
        info += lesser_role_in(reply);
        phase = Phase::slots;
        return;
    }
    const bool refused = reply.type == resp::Type::error;
    if (phase == Phase::idle ||
        (refused && (phase == Phase::login || !classify(reply.text).forbidden())))
        return fail(cause_of(reply.text));
    if (std::exchange(phase, Phase::info) == Phase::login) return;
    if (!refused) info.append(reply.text).append("\n");
    if (--infos_due > 0) return;
    // One endpoint without a role is used as it is, because it may be a proxy for a cluster.
    if (!info_field(info, "role").empty() || all.links_.size() == 1)
        return judge(/*has_slots=*/false);
    phase = Phase::hello;  // HELLO needs no permission.
    session.write(resp::command({"HELLO", "2"}) + resp::command({"CLUSTER", "SLOTS"}));
}

void EndpointWatch::Link::judge(bool has_slots) {
    const std::string run_id(run_id_in(info));
    // An address that DNS has not confirmed counts only if the same server answers there
    // (rule N17).
    if (session.guessed() && run_id != last_run_id)
        return fail({CauseClass::unreachable, "another server has its last address"});
    const bool is_same = std::exchange(last_run_id, run_id) == run_id;
    was_replica = is_replica_now(info) || (was_replica && is_same && all.last_primary_ != this);
    phase = Phase::idle;
    session.end_wait();
    if (std::exchange(is_new, false)) connecting_took = all.env_.event_now() - connected_at;
    late = false;
    cause = {CauseClass::not_primary, wrong_mode(info, access.tls.has_value(), access.database)};
    replica = Replica::no;
    if (cause.text.empty() && is_replica_now(info)) {
        const bool fails_over = info_field(info, "master_failover_state") == "failover-in-progress";
        cause = {CauseClass::busy, fails_over ? kReplicaInFailover : kReplica};
        replica = fails_over ? Replica::in_failover : Replica::yes;
    }
    claim = has_slots || is_cluster_member(info) ? std::string(kCluster)
            : !cause.text.empty()                ? ""
            : run_id.empty()                     ? access.label
                                                 : run_id;
    const bool recognizable = session.by_name() && !run_id.empty() && claim == run_id;
    access.last_address = recognizable ? session.address() : "";
    all.on_answer(*this);
}

void EndpointWatch::Link::on_disconnected(const Cause& why) {
    all.env_.disarm(alarm);
    if (!session.unheard() && phase != Phase::login) return fail(why);
    if (!session.try_next()) fail(why);
}

/// It counts as a failure, but the connection stays, and may still bring the answer (N23).
void EndpointWatch::Link::on_overdue(const Cause& /*why*/) {
    session.probe();
    cause = session.no_answer(CauseClass::unresponsive, "no answer");
    replica = Replica::no;
    claim.clear();
    all.on_answer(*this);
}

/// While no primary is trusted, the owner's calls of locate() take the place of polls.
void EndpointWatch::Link::on_alarm() {
    if (is_asking() || (all.trusted_.empty() && !all.locating_)) return;
    if (phase == Phase::off) return connect();
    poll();
}

void EndpointWatch::Link::fail(Cause why) {
    cause = std::move(why);
    replica = Replica::no;
    session.pause_after(cause);
    if (session.guessed() && phase != Phase::idle) access.last_address.clear();
    stop();
    all.on_answer(*this);
}

}  // namespace quorumlock::nodes
