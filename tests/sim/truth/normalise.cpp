#include "tests/sim/truth/normalise.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <set>
#include <string_view>

namespace quorumlock::sim::truth {

namespace {

std::string lower(std::string text) {
    std::transform(text.begin(), text.end(), text.begin(),
                   [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    return text;
}

bool is_integer(const std::string& reply) { return reply.starts_with(':'); }

std::int64_t integer(const std::string& reply) { return std::atoll(reply.c_str() + 1); }

/// Replaces a connection's id after `mark` with the connection's name.
void name_id(std::string& reply, const std::string& mark, const Ids& ids) {
    if (!reply.starts_with(mark)) return;
    const auto known = ids.find(std::atoll(reply.c_str() + mark.size()));
    if (known == ids.end()) return;
    const auto end = reply.find('\r', mark.size());
    reply.replace(mark.size(), end - mark.size(), "<id " + std::to_string(known->second) + ">");
}

/// The lines of INFO, without the length at the beginning.
std::vector<std::string> info_lines(const std::string& reply) {
    std::vector<std::string> lines;
    std::size_t from = reply.find("\r\n");
    while (from != std::string::npos && from + 2 < reply.size()) {
        const std::size_t end = reply.find("\r\n", from + 2);
        lines.push_back(reply.substr(from + 2, end - from - 2));
        from = end;
    }
    return lines;
}

std::string name_of(const std::string& line) { return line.substr(0, line.find(':')); }

/// Keeps only the lines in `known`. Of values that must differ, only the length remains.
std::string info(const std::string& reply, const std::set<std::string>& known) {
    static const std::set<std::string> kOwn = {
        "process_id",        "tcp_port",    "server_time_usec", "uptime_in_seconds",
        "connected_clients", "master_port", "run_id",           "master_replid",
        "master_replid2",    "maxclients",  "redis_version"};
    std::string text;
    for (const std::string& line : info_lines(reply)) {
        const std::string name = name_of(line);
        if (!known.contains(name) || name.empty()) continue;
        const bool hex = name == "run_id" || name.starts_with("master_replid");
        text += kOwn.contains(name)
                    ? name + (hex ? ":" + std::to_string(line.size() - name.size() - 1) : "")
                    : line;
        text += "\n";
    }
    return text;
}

std::set<std::string> names(const std::string& reply) {
    std::set<std::string> all;
    for (const std::string& line : info_lines(reply)) all.insert(name_of(line));
    return all;
}

/// Replaces the digits of TIME.
std::string time_shape(const std::string& reply) {
    const bool right = reply.starts_with("*2\r\n$10\r\n1") && reply.ends_with("\r\n");
    return right ? "<time>" : reply;
}

/// If all subscriptions end at once, the server chooses the order. So this ignores it.
std::string unsubscribed(const std::string& reply) {
    const std::string mark = "*3\r\n$11\r\nunsubscribe\r\n";
    std::multiset<std::string> channels, counts;
    for (std::size_t at = 0; at < reply.size();) {
        if (reply.compare(at, mark.size(), mark) != 0) return reply;
        const std::size_t from = at + mark.size();
        at = std::min(reply.find(mark, from), reply.size());
        const std::size_t count = reply.rfind(':', at);
        if (count == std::string::npos || count < from) return reply;
        channels.insert(reply.substr(from, count - from));
        counts.insert(reply.substr(count, at - count));
    }
    std::string text;
    for (const std::string& channel : channels) text += channel;
    for (const std::string& count : counts) text += count;
    return text;
}

/// Replaces the first text that reaches from `begin` to `end`, including both.
void replace_span(std::string& reply, std::string_view begin, std::string_view end,
                  std::string_view with) {
    const std::size_t from = reply.find(begin);
    if (from == std::string::npos) return;
    const std::size_t to = reply.find(end, from + begin.size());
    if (to != std::string::npos) reply.replace(from, to + end.size() - from, with);
}

/// Removes the version and the list of modules.
void trim_hello(std::string& reply) {
    replace_span(reply, "$7\r\nversion\r\n", "$5\r\nproto", "$5\r\nproto");
    reply.resize(std::min(reply.size(), reply.find("$7\r\nmodules\r\n")));
}

}  // namespace

void reword_as_in_7_0(std::string& reply) {
    struct Wording {
        std::string_view begin, end, in_7_0;
    };
    static constexpr Wording kWordings[] = {
        {"ACL failure in script: User default has no permissions to run", "' command",
         "The user executing the script can't run this command or subcommand"},
        {"NOPERM User default", "", "NOPERM this user"},
        {"NOPERM No permissions to access a key", "",
         "NOPERM this user has no permissions to access one of the keys used as arguments"},
        {"NOPERM No permissions to access a channel", "",
         "NOPERM this user has no permissions to access one of the channels used as arguments"},
        {"HELLO <proto> AUTH", "", "HELLO AUTH"},
        {"Invalid log level", "", "Invalid debug level"},
        {"user_script:1: a\nb", "", "user_script:1: a b"}};
    for (const auto& [begin, end, in_7_0] : kWordings) replace_span(reply, begin, end, in_7_0);
    if (reply.starts_with("-ERR unknown command"))
        replace_span(reply, "'\r\n", "", "', with args beginning with: \r\n");
}

bool same(const std::vector<std::string>& words, std::string& real, const Ids& real_ids,
          std::string& sim, const Ids& sim_ids) {
    const std::string command = words.empty() ? "" : lower(words[0]);
    const bool client_id = command == "client" && words.size() > 1 && lower(words[1]) == "id";
    if (client_id || command == "hello") {
        const std::string mark =
            client_id ? ":"
                      : "*14\r\n$6\r\nserver\r\n$5\r\nredis\r\n$5\r\nproto\r\n:2\r\n$2\r\nid\r\n:";
        trim_hello(real);
        trim_hello(sim);
        name_id(real, mark, real_ids);
        name_id(sim, mark, sim_ids);
    } else if (command == "info" && real.starts_with('$') && sim.starts_with('$')) {
        const std::set<std::string> known = names(sim);
        real = info(real, known);
        sim = info(sim, known);
    } else if (command == "unsubscribe" && words.size() == 1) {
        real = unsubscribed(real);
        sim = unsubscribed(sim);
    } else if (command == "time") {
        real = time_shape(real);
        sim = time_shape(sim);
    } else if (command == "pttl" || command == "ttl" || command.starts_with("eval")) {
        // Time passes only on the real server, so the remaining time in the reply to an acquire
        // differs.
        for (const std::string refused : {"*2\r\n:0\r\n", "*4\r\n:0\r\n"}) {
            if (!real.starts_with(refused) || !sim.starts_with(refused)) continue;
            const std::size_t real_end = real.find('\n', refused.size()) + 1;
            const std::size_t sim_end = sim.find('\n', refused.size()) + 1;
            if (real.substr(real_end) != sim.substr(sim_end)) return false;  // note and token
            real = real.substr(refused.size(), real_end - refused.size());
            sim = sim.substr(refused.size(), sim_end - refused.size());
        }
        constexpr std::int64_t kFarMs = 60'000, kFar = 60, kPassedMs = 9000, kPassed = 9,
                               kSlackMs = 50;
        if (!is_integer(real) || !is_integer(sim)) return real == sim;
        const std::int64_t later = integer(sim) - integer(real);
        const bool seconds = command == "ttl";
        const bool far = integer(sim) >= (seconds ? kFar : kFarMs);
        if (far && later >= -kSlackMs && later <= (seconds ? kPassed : kPassedMs)) return true;
    }
    return real == sim;
}

}  // namespace quorumlock::sim::truth
