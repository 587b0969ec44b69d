#include "lib/nodes/redis/connecting/server_admission.h"

#include <algorithm>
#include <chrono>

#include "lib/base/bounds.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/nodes/redis/redis_scripts.h"
#include "lib/nodes/redis/server_clock.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

ServerAdmission::ServerAdmission(const NodeUri& uri, const NodeOptions& options, KnownServer& known,
                                 std::function<Nanos()> wall_at_greeting)
    : uri_(uri), options_(options), known_(known), wall_at_greeting_(std::move(wall_at_greeting)) {
    if (uri.in_cluster) return;
    promotion_key_ = promotion_key(options);
    record_key_ = options.record_key;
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
            return try_select();
        case Question::select:
            return on_select(reply);
        case Question::statistics:
            // Redis 6.2 replies with an error, but there a primary takes no history from its file.
            server().was_replica = !never_replicated(reply.text);
            return date_promotion(now);
        case Question::promotion:
            break;
    }
    return on_promotion(reply, now);
}

// ---- what the handshake could not ask ----

/// The INFO of Redis 6.0 lacks the clock.
ServerAdmission::Next ServerAdmission::on_handshake() {
    return server().before_6_2 ? complete(Question::time, resp::command({"TIME"})) : try_select();
}

/// A proxy may share or forget SELECT, so test whether a script can select the database itself
/// (rule G9). This also reads the restart record again, which the handshake may have read from
/// another database.
ServerAdmission::Next ServerAdmission::try_select() {
    if (!server().may_be_pooled || uri_.in_cluster) return {Next::Action::confirm};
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
ServerAdmission::Next ServerAdmission::on_confirmed(Instant now) {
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
    if (!server().was_replica) return {Next::Action::admit};
    if (options_.dates_promotions()) promoted_at_ = now;
    const bool is_new = known_.former().replication_id() != server().replication_id;
    if (known_.former().known() && is_new) server().promotion_seen = now;
    // Until the record says otherwise, the promotion may have been a moment ago (rule G10).
    const bool doubts = options_.doubts_promotions();
    if (doubts) server().doubted_since = is_new ? now : known_.former().doubted_since();
    const bool needs_date = doubts ? is_new : options_.dates_promotions() || clock_is_behind();
    if (!needs_date || promotion_key_.empty()) return {Next::Action::admit};
    return ask(
        Question::promotion,
        resp::command({"EVAL", kPromotionScript, "1", promotion_key_, server().replication_id}),
        now);
}

/// The first client of a promoted server records when it was promoted. Programs that start later
/// read the record, so they don't start a new quarantine.
ServerAdmission::Next ServerAdmission::on_promotion(const resp::Value& reply, Instant now) {
    if (reply.type == resp::Type::error) {
        if (options_.doubts_promotions()) {
            // Without the record, every program that starts would doubt this server.
            if (classify(reply.text).forbidden()) server().doubted_since.reset();
        } else if (classify(reply.text).what == ServerError::noperm) {
            add_remark(
                server().note,
                "it was promoted, and may not record when (allow the key " + promotion_key_ +
                    (options_.dates_promotions()
                         ? "), so each program that starts waits a quarantine"
                         : "), and its clock is behind, so a fencing token may be too small"));
        }
        return {Next::Action::admit};
    }
    if (reply.type != resp::Type::integer || reply.integer < 0) return {Next::Action::impossible};
    const Instant seen = now - clamped<std::chrono::milliseconds>(reply.integer);
    if (options_.doubts_promotions()) {
        server().doubted_since = seen;
    } else {
        server().promotion_seen = seen;
    }
    if (options_.dates_promotions()) promoted_at_ = seen;
    return {Next::Action::admit};
}

Candidate ServerAdmission::candidate(Instant now) {
    // The server's clock has run on during the questions, and its age is from before.
    if (server().wall_us > 0) server().wall_us += in_us(discounted_);
    return {known_.former().compare(server(), promoted_at_, options_.dates_promotions(),
                                    now - discounted_),
            known_.former().comparable(server()), promoted_at_};
}

}  // namespace quorumlock::nodes
