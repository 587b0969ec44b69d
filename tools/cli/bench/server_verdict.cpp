#include "tools/cli/bench/server_verdict.h"

#include <algorithm>
#include <format>
#include <initializer_list>
#include <set>
#include <string_view>
#include <utility>

#include "lib/base/text.h"
#include "tools/cli/bench/thresholds.h"
#include "tools/cli/bench/words.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {

namespace {

/// For how long, after the warm-up, any process saw the server in one of these states.
std::int64_t time_in(const BenchRecord& record, const ServerRecord& server,
                     std::initializer_list<ServerState> states) {
    std::vector<std::pair<std::int64_t, std::int64_t>> spans;
    for (const Absence& absence : server.absences) {
        if (std::ranges::find(states, absence.state) != states.end())
            spans.emplace_back(absence.from - record.began, absence.until - record.began);
    }
    std::ranges::sort(spans);
    std::int64_t sum = 0, counted_until = 0;
    for (const auto& [from, until] : spans) {
        const std::int64_t end = std::min(until, record.length);
        sum += std::max<std::int64_t>(end - std::max(from, counted_until), 0);
        counted_until = std::max(counted_until, end);
    }
    return sum;
}

/// Why the server refused requests. An error that needs a person takes precedence.
Cause refusal_of(const BenchRecord& record, const ServerRecord& server) {
    Cause cause;
    for (const Absence& absence : server.absences) {
        const bool refused =
            absence.state == ServerState::refusing || absence.state == ServerState::rejecting;
        if (refused && absence.until > record.began && !needs_help(cause.kind))
            cause = absence.cause;
    }
    return cause;
}

/// The first words of a fault, for one server and for several.
struct Subject {
    std::string_view one, several;
};

/// A cluster is named after the first member in its URI, which may be healthy.
std::string in_a_shard(const ServerRecord& server) {
    return server.is_cluster() ? " in at least one shard" : "";
}

/// Without a rate, the workers all wait for one shard, so no other one shows that the network
/// works.
std::string or_the_network(const BenchRecord& record, const ServerRecord& server) {
    const bool unsure = server.kind == "shard" && !record.has_rate();
    return unsure ? " (or the network was; --rate tells them apart)" : "";
}

void add_fault(ServerVerdict& verdict, ServerFault fault, const std::string& text,
               Subject subject = {}) {
    verdict.fault = std::max(verdict.fault, fault);
    add_remark(verdict.text, std::format("{}{}", subject.one, text));
    add_remark(verdict.plural, std::format("{}{}", subject.several, text));
}

/// "was down for 1.0 s and quarantined for 4.9 s"
void judge_states(const BenchRecord& record, const ServerRecord& server, ServerVerdict& verdict) {
    using enum ServerState;
    verdict.down = time_in(record, server, {down, disconnected, silent});
    verdict.quarantined = time_in(record, server, {quarantined});
    const bool was_down = time_in(record, server, {down}) > 0;
    std::string text;
    for (const auto& [state, time] : {std::pair{was_down ? "down" : "disconnected",
                                                time_in(record, server, {down, disconnected})},
                                      {"unresponsive", time_in(record, server, {silent})},
                                      {"quarantined", verdict.quarantined}}) {
        if (time == 0) continue;
        text.append(text.empty() ? " " : " and ").append(state).append(" for ");
        text += span_text(time);
    }
    if (!text.empty())
        add_fault(verdict, ServerFault::unavailable, text + in_a_shard(server), {"was", "were"});
    if (const std::int64_t time = time_in(record, server, {refusing, rejecting}); time > 0) {
        const Cause cause = refusal_of(record, server);
        add_fault(verdict, needs_help(cause.kind) ? ServerFault::error : ServerFault::unavailable,
                  "refused locks for " + span_text(time) + in_a_shard(server) + ": " +
                      one_line(cause.text));
    }
}

std::string stalls_text(const BenchRecord& record, const Stalls& all,
                        const std::vector<Stall>& stalls) {
    std::set<std::size_t> others;
    bool always = true;
    for (const Stall& stall : stalls) {
        others.insert(stall.with.begin(), stall.with.end());
        always = always && !stall.with.empty();
    }
    if (others.empty()) return " alone was slow " + how_often(stalls);
    // The delays of the others may be noise, unless they have this verdict too.
    std::erase_if(others, [&all](std::size_t other) { return all.servers[other].own.empty(); });
    if (others.empty()) return " was slow " + how_often(stalls);
    std::vector<std::string> names;
    names.reserve(others.size());
    for (const std::size_t other : others) names.push_back(one_line(record.servers[other].name));
    return " was slow " + how_often(stalls) +
           (always ? ", together with " : ", at times together with ") + list_text(names);
}

void judge_failures(const ServerRecord& server, std::optional<std::int64_t> until,
                    ServerVerdict& verdict) {
    const Timeline::Slices& failures = server.failures.slices();
    if (failures.empty() || (until && failures.begin()->first >= Timeline::begin_at(*until)))
        return;
    const Failures& worst = *std::ranges::max_element(server.causes, {}, [](const Failures& each) {
        return std::pair(needs_help(each.cause.kind), each.when.total().count());
    });
    // A healthy server gives this cause too, if it is late with the first use of a name or a
    // script.
    const std::int64_t failing =
        std::ssize(failures) * Timeline::length_at(failures.begin()->first);
    if (worst.cause.kind == CauseClass::busy && failing < kLongSilence) return;
    const std::string why =
        reason_text(one_line(worst.cause.text), worst.when.total().count(), server.unanswered);
    add_fault(verdict,
              needs_help(worst.cause.kind) ? ServerFault::error : ServerFault::failed_requests,
              "failed " + count_text(server.unanswered, "request") + in_a_shard(server) + why);
}

}  // namespace

std::vector<ServerVerdict> judge_servers(const BenchRecord& record, const Stalls& stalls,
                                         std::optional<std::int64_t> until) {
    std::int64_t fastest = 0;
    for (const ServerStalls& server : stalls.servers) {
        if (server.p50 > 0 && (fastest == 0 || server.p50 < fastest)) fastest = server.p50;
    }
    std::vector<ServerVerdict> verdicts(record.servers.size());
    for (std::size_t i = 0; i < verdicts.size(); ++i) {
        ServerVerdict& verdict = verdicts[i];
        const ServerStalls& replies = stalls.servers[i];
        judge_states(record, record.servers[i], verdict);
        const bool was_absent = verdict.fault != ServerFault::none;
        const bool slow = much_more(replies.p50, fastest, kWorthSaying);
        if (slow) {
            add_fault(verdict, ServerFault::slow,
                      " p50 is " + span_text(replies.p50) + ", against " + span_text(fastest) +
                          " for the fastest server",
                      {"slow: its", "slow: their"});
        }
        // A long route has more jitter than the short one that it is compared with.
        const bool only_jitter =
            slow && slowest_reply(replies.own) - replies.p50 < std::min(replies.p50, kByChance);
        if (!replies.own.empty() && !only_jitter) {
            add_fault(verdict, ServerFault::stalls,
                      stalls_text(record, stalls, replies.own) + in_a_shard(record.servers[i]) +
                          or_the_network(record, record.servers[i]),
                      {"stalls: it", "stall: each"});
        }
        if (!was_absent) judge_failures(record.servers[i], until, verdict);
    }
    return verdicts;
}

}  // namespace quorumlock::cli
