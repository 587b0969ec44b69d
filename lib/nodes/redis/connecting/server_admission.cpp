#include "lib/nodes/redis/connecting/server_admission.h"

#include <algorithm>
#include <chrono>

#include "lib/base/bounds.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/connecting/mark_commands.h"
#include "lib/nodes/redis/database_pin.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/nodes/redis/redis_scripts.h"
#include "lib/nodes/redis/server_clock.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

namespace {

/// A write fails only if another client has changed the mark, and a fleet soon agrees on it.
constexpr int kMaxMarkWrites = 16;
constexpr int kTriesAfterUnknownError = 3;

/// The mark's text has words without spaces.
std::string as_word(std::string text) {
    std::ranges::replace(text, ' ', '_');
    return text;
}

/// `reply`: that to CLIENT LIST TYPE replica.
protocol::Sighting::Replicas replicas_in(const resp::Value& reply) {
    if (reply.type != resp::Type::string) return {.are_hidden = true};
    protocol::Sighting::Replicas replicas;
    for (const std::string_view line : split(reply.text, '\n')) {
        constexpr std::string_view kAge = " age=";
        const std::size_t at = line.find(kAge);
        if (at == std::string_view::npos) continue;
        const auto age =
            parse_number<std::uint32_t>(cut(line.substr(at + kAge.size()), ' ').before);
        replicas.oldest = std::max<Nanos>(replicas.oldest, std::chrono::seconds(age.value_or(0)));
    }
    return replicas;
}

}  // namespace

ServerAdmission::ServerAdmission(const NodeUri& uri, const NodeOptions& options, KnownServer& known,
                                 std::function<Nanos()> wall_at_greeting)
    : uri_(uri), options_(options), known_(known), wall_at_greeting_(std::move(wall_at_greeting)) {
    if (uri.in_cluster) return;
    promotion_key_ = promotion_key(options);
    record_key_ = options.record_key;
    kept_.set_key(options.mark_key);
}

void ServerAdmission::begin(Instant now) {
    greeted_at_ = now;
    discounted_ = {};
    mark_key_ = kept_.key();
    decided_.reset();
    writes_ = 0;
}

ServerAdmission::Next ServerAdmission::complete(Question question, std::string command) {
    question_ = question;
    return {Next::Action::complete, std::move(command)};
}

/// Within the time limit of the handshake, a distant server that was once promoted would never get
/// through (rule N23).
ServerAdmission::Next ServerAdmission::ask(Question question, std::string command, Instant now) {
    question_ = question;
    asked_at_ = now;
    return {Next::Action::ask, std::move(command)};
}

bool ServerAdmission::is_asking(Instant now) const noexcept {
    return question_ >= Question::statistics && now - asked_at_ < options_.connect_timeout;
}

ServerAdmission::Next ServerAdmission::on_reply(const resp::Value& reply, Instant now) {
    if (question_ >= Question::statistics)
        discounted_ += std::min(now - asked_at_, options_.connect_timeout);
    switch (question_) {
        case Question::time:  // If TIME is refused, the clock is hidden.
            server().wall_us = time_in(reply);
            clock_read_at_ = now;
            return try_select();
        case Question::select:
            return on_select(reply);
        case Question::statistics:
            // Redis 6.2 replies with an error, but there a primary takes no history from its file.
            server().was_replica = !never_replicated(reply.text);
            return date_promotion(now);
        case Question::promotion:
            return on_promotion(reply, now);
        case Question::served:
            seen_.has_served = reply.type == resp::Type::string;
            return decide_mark(now);
        case Question::digest:
        case Question::memo:
            return on_memo(reply, now);
        case Question::replicas:
            // An error that passes must not count as a missing permission.
            if (reply.type == resp::Type::error && is_unavailable(reply.text))
                return {.action = Next::Action::fail, .cause = cause_of(reply.text)};
            seen_.replicas = replicas_in(reply);
            return decide_mark(now);
        case Question::read_mark:
        case Question::write_mark:
            break;
    }
    return on_mark(reply, now);
}

// ---- what the handshake could not ask ----

/// The INFO of Redis 6.0 lacks the clock.
ServerAdmission::Next ServerAdmission::on_handshake(Instant now) {
    clock_read_at_ = now;
    return server().before_6_2 ? complete(Question::time, resp::command({"TIME"})) : try_select();
}

/// A proxy may share or forget SELECT, so test whether a script can select the database itself
/// (rule G9). This also reads the restart record again, which the handshake may have read from
/// another database.
ServerAdmission::Next ServerAdmission::try_select() {
    // Most clusters have only database 0, and refuse SELECT.
    const bool has_one_database = uri_.in_cluster && uri_.database == 0;
    if (!server().may_be_pooled || has_one_database) return {Next::Action::confirm};
    return complete(
        Question::select,
        resp::command({"EVAL", kSelectScript, server().record ? "1" : "0",
                       server().record ? record_key_ : "-", resp::Decimal(uri_.database).view()}));
}

ServerAdmission::Next ServerAdmission::on_select(const resp::Value& reply) {
    server().pins_database = reply.type == resp::Type::string || reply.type == resp::Type::nil;
    if (server().pins_database && server().record) server().record = std::string(reply.text);
    const bool is_refusal = reply.text.starts_with("ERR") || classify(reply.text).forbidden();
    // A proxy that has just lost its server says nothing about the script.
    if (reply.type == resp::Type::error && !is_refusal)
        return {.action = Next::Action::fail, .cause = cause_of(reply.text)};
    return {Next::Action::confirm};
}

// ---- whether and when the server was promoted ----

/// A restart from a file can look like a promotion, and the statistics tell the two apart
/// (rule G8).
ServerAdmission::Next ServerAdmission::on_confirmed(Instant now,
                                                    std::optional<FormerPrimary> former_primary) {
    former_primary_ = former_primary;
    if (!known_.former().may_have_only_restarted(server(), now)) return date_promotion(now);
    return ask(Question::statistics, resp::command({"INFO", "stats", "commandstats"}), now);
}

/// A promoted server whose clock is behind could issue fencing tokens that are too small
/// (rule F11). That matters only for a single node: with several, the proposal follows the latest
/// clock (rule F7).
bool ServerAdmission::clock_is_behind() const {
    if (!options_.commands || !options_.commands->has_one_node() || server().wall_us <= 0)
        return false;
    return server().wall_us < in_us(wall_at_greeting_() - ServerClock::kMinLag);
}

ServerAdmission::Next ServerAdmission::date_promotion(Instant now) {
    promoted_at_.reset();
    if (!server().was_replica) return read_mark(now);
    if (options_.is_strict()) promoted_at_ = now;
    const bool is_new = known_.former().replication_id() != server().replication_id;
    if (known_.former().known() && is_new) server().promotion_seen = now;
    const bool needs_date = options_.is_strict() || clock_is_behind();
    if (!needs_date || promotion_key_.empty()) return read_mark(now);
    return ask(
        Question::promotion,
        resp::command({"EVAL", kPromotionScript, "1", promotion_key_, server().replication_id}),
        now);
}

/// The first client of a promoted server records when it was promoted. Programs that start later
/// read the record, so they don't start a new quarantine.
ServerAdmission::Next ServerAdmission::on_promotion(const resp::Value& reply, Instant now) {
    if (reply.type == resp::Type::error) {
        if (classify(reply.text).what == ServerError::noperm) {
            add_remark(
                server().note,
                "it was promoted, and may not record when (allow the key " + promotion_key_ +
                    (options_.is_strict()
                         ? "), so each program that starts may wait a quarantine"
                         : "), and its clock is behind, so a fencing token may be too small"));
        }
        return read_mark(now);
    }
    if (reply.type != resp::Type::integer || reply.integer < 0) return {Next::Action::impossible};
    server().promotion_seen = now - clamped<std::chrono::milliseconds>(reply.integer);
    if (options_.is_strict()) promoted_at_ = server().promotion_seen;
    return read_mark(now);
}

// ---- whether the server may have lost locks ----

std::optional<protocol::ServerData> ServerAdmission::data() const {
    if (server().run_id.empty() || server().uptime_s < 0 || server().wall_us <= 0)
        return std::nullopt;
    return protocol::ServerData{as_word(server().run_id),
                                server().has_history ? as_word(server().replication_id) : ""};
}

/// The server's clock showed at least this then.
Nanos ServerAdmission::server_time(Instant at) const noexcept {
    return clamped<std::chrono::microseconds>(server().wall_us) + (at - clock_read_at_);
}

ServerAdmission::Next ServerAdmission::read_mark(Instant now) {
    if (kept_.key().empty() || !data()) return {Next::Action::admit};
    seen_ = {
        .server = *data(),
        .started = server_time(clock_read_at_) - clamped<std::chrono::seconds>(server().uptime_s),
        .span = options_.quarantine,
        .was_replica = server().was_replica,
        .in_cluster = uri_.in_cluster};
    if (server().replicas == 0) seen_.replicas = protocol::Sighting::Replicas{};
    const ServerIdentity known = known_.former().compare(server(), {}, false, now - discounted_);
    // An upper bound, because the clock may have been read as soon as the handshake was sent.
    const auto latest = [this](Instant at) {
        return server_time(at + (clock_read_at_ - greeted_at_));
    };
    if (known_.former().known() && (known.restarted || known.replaced))
        seen_.predecessor = {as_word(known_.former().run_id()), latest(known_.granting_at())};
    if (former_primary_ && former_primary_->has_slots) {
        seen_.is_over = true;  // It has succeeded no member.
    } else if (former_primary_ && server().was_replica && !known.again) {
        seen_.predecessor = {
            .seen = latest(std::max(former_primary_->granting_at, known_.granting_at()))};
    }

    // Behind a proxy, the handshake may have read another database (rule G9).
    if (server().pins_database || mark_key_ != kept_.key()) {
        mark_key_ = kept_.key();
        server().mark.clear();
        return swap_mark(Question::read_mark, "", now);
    }
    if (!server().mark_error.empty()) return on_mark_error(server().mark_error, now);
    return decide_mark(now);
}

ServerAdmission::Next ServerAdmission::swap_mark(Question question, const std::string& wanted,
                                                 Instant now) {
    std::string memo;
    if (question == Question::write_mark) {
        const protocol::ServerMark& mark = decided_->mark;
        const bool is_running = mark.quarantine_end(seen_.span) > seen_.now;
        memo = memo_text(protocol::memo_for(mark, is_running), seen_.server);
    }
    const std::string command = mark_swap_command(mark_key_, server().mark, wanted, memo);
    if (!server().pins_database) return ask(question, command, now);
    std::string room;
    return ask(question, std::string(pin_database(command, uri_.database, room)), now);
}

ServerAdmission::Next ServerAdmission::on_mark(const resp::Value& reply, Instant now) {
    if (reply.type == resp::Type::error) return on_mark_error(reply.text, now);
    if (reply.type != resp::Type::string) return {Next::Action::impossible};
    server().mark = reply.text;
    const bool is_written = decided_ && server().mark == decided_->mark.text();
    return is_written ? follow_mark(now) : decide_mark(now);
}

ServerAdmission::Next ServerAdmission::on_mark_error(std::string_view error, Instant now) {
    const ErrorMeaning& meaning = classify(error);
    // Another client has stored the mark of this server, or this one has had it.
    const auto stored = protocol::ServerMark::parse(server().mark);
    const bool is_settled = stored && seen_.server.is_named_in(stored->server) &&
                            stored->state != protocol::ServerMark::State::probation;
    const bool is_own = kept_.own() && seen_.server.is_named_in(kept_.own()->mark.server);
    if (is_own || is_settled) {
        if (!decided_) decided_ = {.mark = kept_.own()->mark};
        return {Next::Action::admit};
    }
    // While the mark's slot moves, the member must serve its other slots (rule N15).
    if (error.starts_with("ASK ")) return go_without_mark();
    // Each provider has its own words for a refusal, but an error that passes must not hide the
    // mark.
    const bool is_unknown = meaning.what == ServerError::other && !is_unavailable(error);
    if (is_unknown && writes_++ < kTriesAfterUnknownError)
        return decided_ ? swap_mark(Question::write_mark, decided_->mark.text(), now)
                        : swap_mark(Question::read_mark, "", now);
    if (meaning.forbidden() || is_unknown || meaning.what == ServerError::wrongtype) {
        add_remark(server().note,
                   "a program that starts after a restart or failover does not notice it, because "
                   "the key " +
                       mark_key_ + " cannot be used: " + one_line(cut(error, '\n').before));
        return go_without_mark();
    }
    if (decided_ && meaning.kind == CauseClass::no_space && !decided_->must_be_stored) {
        goes_ahead_ = true;  // A probation cannot begin there.
        decided_->mark.granted |= decided_->mark.state == protocol::ServerMark::State::probation;
        return follow_mark(now);
    }
    // A fleet must not reconnect again and again while a cluster is down (rule N23).
    const bool keeps_connection = meaning.what == ServerError::cluster;
    return {.action = Next::Action::fail,
            .cause = cause_of(error),
            .until = keeps_connection ? now + KeptMark::kBetweenReads : Instant{}};
}

ServerAdmission::Next ServerAdmission::go_without_mark() {
    decided_.reset();
    return {Next::Action::admit};
}

ServerAdmission::Next ServerAdmission::on_memo(const resp::Value& reply, Instant now) {
    if (reply.type == resp::Type::error && is_unavailable(reply.text))
        return {.action = Next::Action::fail, .cause = cause_of(reply.text)};
    const bool is_text = reply.type == resp::Type::string;
    if (is_text && question_ == Question::digest)
        return ask(Question::memo, memo_probe_command(mark_key_, reply.text), now);
    (needed_memo_ == protocol::Memo::lost ? seen_.has_lost : seen_.is_over) = is_text;
    return decide_mark(now);
}

ServerAdmission::Next ServerAdmission::decide_mark(Instant now) {
    using Need = protocol::MarkDecision::Need;
    seen_.now = server_time(now);
    seen_.has_waited = awaited_run_id_ == server().run_id && now >= probation_end_;
    seen_.goes_ahead = goes_ahead_;
    // A recorded promotion is at least that old too, like a replica's connection.
    if (seen_.replicas && server().promotion_seen)
        seen_.replicas->oldest = std::max(seen_.replicas->oldest, now - *server().promotion_seen);
    const auto stored = protocol::ServerMark::parse(server().mark);
    protocol::MarkDecision next = protocol::next_mark(stored, kept_.own(), seen_);
    // The scripts take the key as an argument, by which a proxy chooses the server.
    if (next.need == Need::has_served)
        return ask(Question::served, resp::command({"EVALSHA", kProbationSha, "0", mark_key_}),
                   now);
    if (next.need == Need::has_lost || next.need == Need::is_over) {
        needed_memo_ = next.need == Need::has_lost ? protocol::Memo::lost : protocol::Memo::over;
        const std::string memo = memo_text(needed_memo_, seen_.server);
        const auto pinned = server().pins_database ? std::optional(uri_.database) : std::nullopt;
        return ask(Question::digest, memo_digest_command(mark_key_, memo, pinned), now);
    }
    if (next.need == Need::replicas)
        return ask(Question::replicas, resp::command({"CLIENT", "LIST", "TYPE", "replica"}), now);
    decided_ = std::move(next);
    if (stored == decided_->mark) return follow_mark(now);
    if (++writes_ > kMaxMarkWrites) {
        return {.action = Next::Action::fail,
                .cause = {CauseClass::busy, "other clients keep changing the key " + mark_key_}};
    }
    return swap_mark(Question::write_mark, decided_->mark.text(), now);
}

ServerAdmission::Next ServerAdmission::follow_mark(Instant now) {
    const protocol::ServerMark& mark = decided_->mark;
    // A server that this node has used does not make it wait again.
    const bool is_own = kept_.own() && seen_.server.is_named_in(kept_.own()->mark.server);
    if (mark.state != protocol::ServerMark::State::probation || is_own)
        return {Next::Action::admit};
    if (goes_ahead_) {
        const bool is_noted = mark.granted || server().mark != mark.text();
        return is_noted ? Next{Next::Action::admit} : decide_mark(now);
    }
    const Nanos left = mark.since + protocol::kProbation - server_time(now);
    is_on_probation_ = true;
    awaited_run_id_ = server().run_id;
    probation_end_ = now + std::clamp(left, Nanos{0}, protocol::kProbation);
    return {.action = Next::Action::wait, .until = probation_end_};
}

// ---- the result ----

Candidate ServerAdmission::candidate(Instant now) {
    Candidate candidate{
        known_.former().compare(server(), promoted_at_, options_.is_strict(), now - discounted_),
        known_.former().comparable(server()), promoted_at_};
    // The quarantine of a mark that the node knows already runs by the client's own clock.
    if (decided_ && !(kept_.own() && kept_.own()->mark == decided_->mark)) {
        const Nanos age = std::max(server_time(now) - decided_->mark.since, Nanos{0});
        candidate.identity.loss = loss_in(decided_->mark, now - age);
    }
    // The server's clock has run on during the questions, and its age is from before.
    if (server().wall_us > 0) server().wall_us += in_us(discounted_);
    return candidate;
}

void ServerAdmission::on_admitted(Instant now) {
    end_attempt();
    kept_.on_admitted(decided_.transform([](const auto& each) { return each.mark; }),
                      mark_key_ == kept_.key() ? server().mark : "", now);
}

}  // namespace quorumlock::nodes
