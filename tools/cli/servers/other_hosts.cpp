#include "tools/cli/servers/other_hosts.h"

#include <arpa/inet.h>

#include <algorithm>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "lib/nodes/redis/cluster/cluster_node.h"
#include "lib/nodes/redis/connecting/seed_question.h"
#include "lib/resp/writer.h"
#include "tools/cli/common/own_loop.h"
#include "tools/cli/servers/blocking_questions.h"

namespace quorumlock::cli {
namespace {

/// Empty if the look-up fails.
std::vector<std::string> addresses_of(const std::string& host, Nanos limit) {
    // An IPv6 address has many spellings.
    if (in6_addr bytes{}; ::inet_pton(AF_INET6, host.c_str(), &bytes) == 1) {
        char text[INET6_ADDRSTRLEN];
        return {::inet_ntop(AF_INET6, &bytes, text, sizeof text)};
    }
    struct Events final : env::LookupEvents {
        void on_addresses(std::span<const std::string> all, const Cause& /*why*/) override {
            found.assign(all.begin(), all.end());
            end();
        }
        void end() { loop.end(); }
        std::vector<std::string> found;
        OwnLoop loop;
    } events;
    if (!events.loop.open()) return {};
    env::Env& env = events.loop.env();
    env::TimerOf<&Events::end> alarm{events};
    env.arm(alarm, env.now() + limit);
    const auto lookup = env.look_up(host, events);
    events.loop.run();
    return events.found;
}

struct KnownHosts {
    std::vector<HostAndPort> all, up;

    /// A host from a server is printed in a URI, so it must not have the syntax of anything else.
    void add(HostAndPort place, bool is_up = true) {
        place.host = lower(place.host);
        if (!is_name(place.host, "-_.:") || place.port == 0 || std::ranges::count(all, place) > 0)
            return;
        if (is_up) up.push_back(place);
        all.push_back(std::move(place));
    }
};

KnownHosts members_of(const nodes::NodeUri& uri, Nanos limit) {
    KnownHosts known;
    ask_a_seed(uri, nodes::slots_question(), limit, [&](const auto& reply, const auto& seed) {
        const std::vector<nodes::SlotRange> ranges = nodes::slot_ranges(reply, seed);
        for (const nodes::SlotRange& range : ranges) known.add(range.owner);
        const bool one_shard = known.all.size() == 1;
        for (const nodes::SlotRange& range : ranges) {
            for (const HostAndPort& replica : range.replicas) known.add(replica);
        }
        // A serverless service shows its endpoint as one shard, with a second port for reads.
        const auto is_endpoint = [&](const HostAndPort& each) { return each.host == seed.host; };
        if (one_shard && std::ranges::all_of(known.all, is_endpoint)) known = {};
    });
    return known;
}

KnownHosts sentinels_of(const nodes::NodeUri& uri, Nanos limit) {
    KnownHosts known;
    nodes::NodeUri login;
    const auto take = [&](const resp::Value& reply, const nodes::NodeUri& seed) {
        login = seed;
        for (std::size_t i = 0; reply.type == resp::Type::array && i < reply.size; ++i) {
            const resp::Value& one = reply.elements[i];
            std::map<std::string_view, std::string_view> fields;
            for (std::size_t f = 0; one.type == resp::Type::array && f + 1 < one.size; f += 2)
                fields[one.elements[f].text] = one.elements[f + 1].text;
            const auto port = parse_number<std::uint16_t>(fields["port"]).value_or(0);
            known.add(uri.reachable({std::string(fields["ip"]), port}),
                      /*is_up=*/fields["flags"].find("s_down") == std::string_view::npos);
        }
    };
    const std::string question = resp::command({"SENTINEL", "SENTINELS", uri.primary});
    ask_a_seed(uri, question, limit, take);
    // A Sentinel does not list itself, so another one is asked. That one gets only the login that
    // the first has needed, because a learned address may belong to a stranger (rule N19).
    nodes::NodeUri others = login;
    others.seeds = known.up;
    ask_a_seed(others, question, limit, take);
    return known;
}

}  // namespace

std::vector<HostAndPort> other_hosts(std::string_view uri_text, Nanos limit) {
    const auto parsed = nodes::parse_node_uri(uri_text);
    if (!parsed || parsed->seeds.size() != 1) return {};
    const nodes::NodeUri& uri = *parsed;
    const HostAndPort& own = uri.seeds.front();
    KnownHosts known = uri.by_sentinel() ? sentinels_of(uri, limit) : members_of(uri, limit);
    if (known.up.size() < 2) return {};
    const std::vector<std::string> addresses = addresses_of(own.host, limit);
    std::erase_if(known.all, [&](const HostAndPort& each) {
        if (each.port != own.port) return true;
        const std::vector<std::string> its = addresses_of(each.host, limit);
        return std::ranges::find_first_of(its, addresses) == its.end();
    });
    if (known.all.size() != 1) return {};
    std::erase(known.up, known.all.front());
    return known.up;
}

}  // namespace quorumlock::cli
