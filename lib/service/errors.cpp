#include "lib/service/errors.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <format>

#include <quorumlock/options.h>

#include "lib/base/bounds.h"
#include "lib/base/cause_parts.h"
#include "lib/base/label.h"
#include "lib/base/shell_word.h"
#include "lib/base/spelling.h"
#include "lib/env/lasting.h"
#include "lib/env/no_answer.h"
#include "lib/protocol/split.h"

namespace quorumlock::detail {

using std::chrono::seconds;

std::string holder_note(Nanos wall, std::string_view who) {
    return std::to_string(std::chrono::floor<seconds>(wall).count()) + " " + std::string(who);
}

bool is_readers_note(std::string_view note) noexcept { return note.starts_with("readers"); }

std::optional<Holder> read_holder_note(std::string_view note, Nanos wall) {
    const Cut parts = cut(note, ' ');
    if (is_readers_note(note)) {
        auto one = read_holder_note(parts.after, wall);
        if (one) one->who.insert(0, kAmongReaders);
        return one;
    }
    const auto since = parse_number<std::int64_t>(parts.before);
    if (!since || parts.after.empty()) return std::nullopt;
    return Holder{printable(std::string(parts.after)),
                  std::max<Nanos>(std::chrono::floor<seconds>(wall) - clamped<seconds>(*since), {}),
                  kind_of_note(note)};
}

std::string text_of(const Holder& holder) {
    if (holder.kind == HolderKind::kept)
        return holder.who + ", which has finished and keeps it on purpose";
    return holder.who + ", for " + rough_duration(holder.held_for) + " so far";
}

namespace {

std::string cause_of(const NodeReply& reply) {
    if (!reply.answered) return reply.cause.text;
    switch (reply.vote) {
        case NodeVote::granted:
            if (reply.step == NodeStep::acquire) return "granted, but this vote was undone";
            if (reply.step == NodeStep::extend) return "extended";
            if (reply.step == NodeStep::release) return "released";
            if (reply.step == NodeStep::swap) return "had the lock";
            return "granted, and raised its fencing counter, but this vote was undone";
        case NodeVote::absent:
            return reply.asked ? "this token does not hold the lock here"
                               : "was not asked, because it never granted this lock";
        case NodeVote::refused:
            if (reply.step != NodeStep::acquire) return "held by another token";
            if (reply.cause.kind == CauseClass::wrong_data) return reply.cause.text;
            if (reply.note == kWriterWaits) return "a writer waits for the lock, and goes first";
            return reply.value > 0
                       ? "another holder; it expires in " +
                             short_duration(clamped<std::chrono::milliseconds>(reply.value))
                       : "another holder";
        case NodeVote::failed:
        case NodeVote::unknown:
            break;
    }
    return reply.cause.text.empty() ? "no reason given" : reply.cause.text;
}

NodeVote vote_of(int node, const protocol::Votes& votes, const NodeReply& reply) {
    if (votes.yes.has(node)) return NodeVote::granted;
    if (votes.no.has(node)) return NodeVote::refused;
    // Nothing was sent to an unreachable node.
    if (votes.failed.has(node) || reply.cause.kind == CauseClass::unreachable) {
        return NodeVote::failed;
    }
    return NodeVote::unknown;
}

std::vector<NodeReport> lines(const RoundReport& report) {
    std::vector<NodeReport> out;
    out.reserve(report.labels.size());
    for (std::size_t i = 0; i < report.labels.size(); ++i) {
        const int node = static_cast<int>(i);
        const NodeReply& reply = report.replies[i];
        const NodeVote vote = vote_of(node, report.votes, reply);
        const bool has_cause = reply.cause.kind != CauseClass::none;
        if (!has_cause && report.votes.open.has(node)) {
            // The round was decided before this node answered, so the node is not to blame.
            out.push_back(
                {report.labels[i], vote, std::string(kNotNeeded), CauseClass::not_needed});
        } else if (!has_cause && !reply.answered) {
            out.push_back({report.labels[i], vote,
                           std::format("no answer within {}", short_duration(report.time_limit)),
                           CauseClass::none, env::no_answer_parts()});
        } else {
            const bool has_failed = !reply.answered || reply.vote >= NodeVote::failed;
            out.push_back({report.labels[i], vote, cause_of(reply), reply.cause.kind,
                           has_failed ? reply.cause.parts : nullptr});
        }
    }
    return out;
}

/// A waiter's later rounds end with the first refusals, of which one may be a leftover key's. If
/// the proven holder still refuses, the nodes that were not heard count for it (rule C7).
protocol::Tally tally_of(const RoundReport& report) {
    protocol::Tally tally{static_cast<int>(report.replies.size()), report.votes};
    std::ranges::transform(report.replies, tally.parties.begin(), &NodeReply::party);
    const protocol::Party holder = report.proven_holder;
    if (holder == protocol::kUnnamedParty || tally.refused_for(holder).empty()) return tally;
    report.votes.open.each([&](int node) {
        tally.votes.move(node, NodeVote::refused);
        tally.parties[static_cast<std::size_t>(node)] = holder;
    });
    return tally;
}

/// Rule R9. The round may have ended before the replies that would show whether anybody holds it.
bool servers_disagree(const RoundReport& report) {
    const protocol::Tally tally = tally_of(report);
    const NodeSet named = tally.votes.no.minus(tally.refused_for(protocol::kUnnamedParty));
    return tally.standing() != protocol::Standing::held &&
           !(tally.votes.yes | named.minus(tally.refused_for(tally.leader()))).empty();
}

/// A key on a minority may be that of a rival who has lost too, so its note names nobody (rule C7).
/// Uses the note with the longest time. On other nodes, a repair may have restored the lock later.
std::string holder_text(const RoundReport& report) {
    if (servers_disagree(report)) return {};
    const protocol::Party leader = tally_of(report).leader();
    std::optional<Holder> holder;
    const std::string* other_note = nullptr;
    for (const NodeReply& reply : report.replies) {
        if (!reply.refused() || reply.party != leader) continue;
        // If the nodes name no token, only the notes can show that they disagree.
        if (leader == protocol::kUnnamedParty && other_note && *other_note != reply.note) return {};
        other_note = &reply.note;
        auto noted = read_holder_note(reply.note, report.wall);
        if (noted && (!holder || noted->held_for > holder->held_for)) holder = std::move(noted);
    }
    return holder ? text_of(*holder) : leader == protocol::kReadersParty ? "readers" : "";
}

std::string of(int some, std::size_t all) {
    return std::to_string(some) + " of " + std::to_string(all) + " nodes";
}

/// Returns true if so many nodes need a person to fix them that no quorum is left. Waiting does not
/// help then.
bool rejected_by_too_many(const RoundReport& report) {
    const int total = static_cast<int>(report.replies.size());
    const auto rejecting =
        std::count_if(report.replies.begin(), report.replies.end(), [](const NodeReply& reply) {
            return reply.answered && reply.vote == NodeVote::failed &&
                   needs_a_person(reply.cause.kind);
        });
    return total - static_cast<int>(rejecting) < protocol::quorum(total);
}

/// Returns true if a quorum would be left if the replicas among those nodes were promoted.
bool failover_would_help(const RoundReport& report) {
    const int total = static_cast<int>(report.replies.size());
    const auto rejecting = std::ranges::count_if(report.replies, [](const NodeReply& reply) {
        const bool is_replica = reply.cause.parts && reply.cause.parts->is_replica;
        return needs_a_person(reply.cause.kind) && !is_replica;
    });
    return total - static_cast<int>(rejecting) >= protocol::quorum(total);
}

/// Returns true if a connected node has let the time limit pass, in this round or an earlier one.
bool met_time_limit(const RoundReport& report) {
    bool met = false;
    (report.votes.failed | report.votes.unknown).each([&](int node) {
        const NodeReply& reply = report.replies[static_cast<std::size_t>(node)];
        met = met || !reply.answered || reply.cause.kind == CauseClass::unresponsive;
    });
    return met;
}

Error no_quorum(const char* what, int yes, const RoundReport& report) {
    const std::size_t total = report.labels.size();
    const int needed = protocol::quorum(static_cast<int>(total));
    // The round ended early, because too many nodes had failed.
    const bool early = !report.votes.open.empty();
    int can_vote = 0;
    for (std::size_t i = 0; i < total; ++i) {
        const int node = static_cast<int>(i);
        const bool failed = report.votes.failed.has(node) || report.votes.unknown.has(node);
        if (!failed && report.replies[i].cause.kind == CauseClass::none) ++can_vote;
    }
    std::string text =
        "no quorum: " + (early ? of(can_vote, total) + " can vote" : of(yes, total) + " " + what) +
        ", " + std::to_string(needed) + (needed == 1 ? " is needed" : " are needed");
    if (report.quorum_in && report.first_start_lacks_nodes) {
        text +=
            "; servers that have just started grant locks at once only if all servers reply, "
            "so start the missing ones, or try again in " +
            short_duration(*report.quorum_in);
    } else if (report.quorum_in && total == 1) {
        text =
            "the server may have lost locks in a restart or failover, so it grants no new ones "
            "for " +
            short_duration(*report.quorum_in) + " more";
    } else if (report.quorum_in) {
        text += "; servers that restarted grant no locks for a while, so try again in " +
                short_duration(*report.quorum_in);
    }
    if (rejected_by_too_many(report)) {
        text += failover_would_help(report)
                    ? "; name the primary instead of a replica, or try again if a failover is "
                      "under way"
                    : "; retrying will not help";
        return {Errc::rejected_by_server, std::move(text), lines(report)};
    }
    if (met_time_limit(report)) {
        text += std::format(
            "; if the servers are only slow or far away, or this process was paused, raise {} "
            "(--node-timeout), now {}",
            spelled("node_timeout"), short_duration(report.time_limit));
    }
    return {Errc::no_quorum, std::move(text), lines(report)};
}

bool is_foreign(const NodeReport& node) {
    return node.vote == NodeVote::refused && node.kind == CauseClass::wrong_data;
}

bool foreign_keys_block(const std::vector<NodeReport>& nodes) {
    const int total = static_cast<int>(nodes.size());
    return total > 0 && total - std::ranges::count_if(nodes, is_foreign) < protocol::quorum(total);
}

Error contended_error(const RoundReport& report) {
    ErrorParts parts{.code = Errc::contended,
                     .nodes = lines(report),
                     .holder_remaining = holder_remaining(report)};
    const bool writer_waits = std::ranges::any_of(report.replies, [](const NodeReply& reply) {
        return reply.refused() && reply.note == kWriterWaits;
    });
    parts.held_here = report.held_here && !writer_waits;
    if (foreign_keys_block(parts.nodes)) {
        parts.text = std::format(
            "the servers have a key of this name that is not a quorumlock lock: {}; choose another "
            "name, or delete the key if nothing needs it",
            std::ranges::find_if(parts.nodes, is_foreign)->cause);
        return std::move(parts).error();
    }
    if (writer_waits) {
        parts.text = "a writer waits for the lock, and has priority over new readers";
        return std::move(parts).error();
    }
    if (report.held_here) {
        parts.text =
            "another thread or request of this program has the lock (or this caller has it: "
            "locks are not re-entrant)";
    } else {
        const std::string holder = holder_text(report);
        parts.holder_unknown = holder.empty();
        parts.text =
            holder.empty() ? "another client has the lock" : "the lock is held by " + holder;
    }
    parts.text += expiry_text(parts.holder_remaining);
    if (!report.held_here && servers_disagree(report)) {
        parts.leftover_advice = env::lasting([] { return leftover_advice("it", "NAME"); });
    }
    return std::move(parts).error();
}

}  // namespace

std::optional<Nanos> holder_remaining(const RoundReport& report) {
    std::array<std::int64_t, limits::kMaxNodes> left{};
    std::size_t count = 0;
    for (const NodeReply& reply : report.replies) {
        if (reply.refused() && reply.value >= 0) {
            left[count++] = reply.value;
        }
    }
    const int total = static_cast<int>(report.replies.size());
    const int refused = report.votes.no.size();
    const int mute = report.votes.failed.size() + report.votes.unknown.size();
    // This many refusals must end before a quorum is possible.
    const int must_end = protocol::quorum(total) - (total - refused - mute);
    if (must_end <= 0 || static_cast<std::size_t>(must_end) > count) return std::nullopt;
    std::sort(left.begin(), left.begin() + static_cast<std::ptrdiff_t>(count));
    return clamped<std::chrono::milliseconds>(left[static_cast<std::size_t>(must_end) - 1]);
}

std::string expiry_text(std::optional<Nanos> left) {
    return left ? "; it expires in " + short_duration(*left) + " unless it is extended" : "";
}

std::string leftover_advice(std::string_view what, std::string_view name) {
    return "; the servers disagree about " + std::string(what) +
           ". If nobody holds it, remove its keys with: quorumlock break " +
           (name.starts_with('-') ? "-- " : "") + shell_word(name, "NAME");
}

Error acquire_error(protocol::AcquireDecision decision, bool cut_by_caller,
                    const RoundReport& report) {
    // Refusals may decide the round just before nodes that are not connected answer `failed`.
    const int total = static_cast<int>(report.replies.size());
    int able = 0;
    for (int i = 0; i < total; ++i) {
        able += vote_of(i, report.votes, report.replies[static_cast<std::size_t>(i)]) !=
                NodeVote::failed;
    }
    if (decision == protocol::AcquireDecision::contended && able >= protocol::quorum(total))
        return contended_error(report);
    if (decision == protocol::AcquireDecision::expired) {
        const std::string why =
            report.min_validity > Nanos{0}
                ? std::format("less than {}, which is {}, was left of the TTL",
                              spelled("min_validity"), short_duration(report.min_validity))
                : "the nodes took so long to answer that too little of the TTL was left";
        return {Errc::expired, "acquired too late: " + why + "; use a longer TTL", lines(report)};
    }
    if (cut_by_caller)
        return {Errc::timed_out, "the wait ended before a quorum had answered", lines(report)};
    Error error = no_quorum("granted", report.votes.yes.size(), report);
    if (report.long_quarantine.empty()) return error;
    return with_ending(error, report.long_quarantine);
}

Error downgrade_error(bool lost, const RoundReport& report) {
    if (lost) {
        return {Errc::lost, "the lock is lost: no majority has confirmed its downgrade",
                lines(report)};
    }
    const Error error = no_quorum("can downgrade it", 0, report);
    return {error.code(), std::format("still a writer's lock: {}", error.message()), error.nodes()};
}

Error split_error(const RoundReport& report, bool waited) {
    std::string text = "nobody holds the lock, but other clients' keys on " +
                       of(report.votes.no.size(), report.labels.size()) + " prevent a majority";
    if (const auto left = holder_remaining(report)) {
        text += "; if these clients are gone, try again in " + short_duration(*left);
    }
    text +=
        ". To remove keys without a holder, use quorumlock break; nodes --wait-ready finds them";
    if (waited) return {Errc::timed_out, "the wait ended; " + text, lines(report)};
    return {Errc::no_quorum, "no quorum: " + text, lines(report)};
}

Error extend_error(protocol::ExtendDecision decision, const RoundReport& report) {
    const std::size_t total = report.labels.size();
    if (decision == protocol::ExtendDecision::lost) {
        return {Errc::lost,
                "the lock is lost: " + of(report.votes.no.size(), total) + " no longer hold it",
                lines(report)};
    }
    if (decision == protocol::ExtendDecision::too_late) {
        return {Errc::lost,
                "the lock is lost: the nodes answered the extension after it had expired",
                lines(report)};
    }
    return no_quorum("extended", report.votes.yes.size(), report);
}

Error release_error(protocol::ReleaseDecision decision, const RoundReport& report, Nanos ttl) {
    const std::size_t total = report.labels.size();
    if (decision == protocol::ReleaseDecision::not_held) {
        return {
            Errc::not_held,
            "this token does not hold the lock: " + of(report.votes.no.size(), total) + " say so",
            lines(report)};
    }
    Error error = no_quorum("released", report.votes.yes.size(), report);
    std::string rest =
        "; the release is repeated while this program runs. Otherwise the other nodes free the "
        "lock when it expires";
    if (ttl > Nanos{0}) {
        rest += ", at the latest " + short_duration(ttl) + " after they are back";
    }
    return with_ending(error, rest);
}

Error with_name(std::string_view name, const Error& error) {
    return for_caller(name, error, /*advises_wait=*/false);
}

Error for_caller(std::string_view name, const Error& error, bool advises_wait) {
    const bool adds_name =
        !name.empty() && error.code() != Errc::closed && ErrorParts::of(error).name != name;
    const bool adds_advice =
        advises_wait && error.code() == Errc::contended && !met_foreign_key(error);
    if (!adds_name && !adds_advice) return error;
    ErrorParts parts = ErrorParts::of(error);
    if (adds_advice) parts.wait_advice = "; to wait for it, set the option wait";
    if (adds_name && !parts.name.empty())
        parts.text = std::format("{}: {}", parts.name, parts.text);
    if (adds_name) parts.name = name;
    return std::move(parts).error();
}

bool met_foreign_key(const Error& error) { return foreign_keys_block(error.nodes()); }

Error closed_error() { return {Errc::closed, "the service is closed"}; }
Error forked_error() {
    return {Errc::closed,
            "this process is a forked child and cannot use its parent's service: open a service "
            "of its own after fork()"};
}
Error moved_from_error() {
    return {Errc::closed, "this object was destroyed, or moved to another one"};
}
Error lost_in_function_error(std::string_view resource) {
    return with_name(resource, Error(Errc::lost,
                                     "the lock was lost while the function ran: another holder "
                                     "may have been active at the same time"));
}

Error cancelled_error() { return {Errc::cancelled, "the acquire was cancelled"}; }

}  // namespace quorumlock::detail
