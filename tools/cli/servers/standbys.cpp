#include "tools/cli/servers/standbys.h"

#include <utility>

#include "lib/nodes/redis/cluster/cluster_node.h"

namespace quorumlock::cli {
namespace {

/// Reads the lines "slave0:ip=10.0.0.2,port=6379,state=online".
std::vector<HostAndPort> replicas_of(const nodes::RedisCheckup& primary) {
    constexpr int kMaxReplicas = 16;
    std::vector<HostAndPort> places;
    for (int i = 0; i < kMaxReplicas; ++i) {
        HostAndPort place;
        for (const std::string_view part :
             split(primary.facts().field("slave" + std::to_string(i)), ',')) {
            const Cut pair = cut(part, '=');
            if (pair.before == "ip") place.host = pair.after;
            if (pair.before == "port")
                place.port = parse_number<std::uint16_t>(pair.after).value_or(0);
        }
        if (is_name(place.host, "-_.:") && place.port != 0)
            places.push_back(primary.uri().reachable(place));
    }
    return places;
}

}  // namespace

std::vector<nodes::NodeUri> standbys_of(const nodes::RedisCheckup& primary) {
    const nodes::NodeUri& uri = primary.uri();
    std::vector<HostAndPort> places;
    if (uri.automatic && uri.seeds.size() > 1) places = uri.seeds;
    if (uri.by_sentinel() || uri.in_cluster) places = replicas_of(primary);
    std::erase(places, HostAndPort{uri.host, uri.port});
    std::vector<nodes::NodeUri> all;
    for (const HostAndPort& place : places) {
        nodes::NodeUri& one = all.emplace_back(uri);
        one.seeds.clear();
        one.primary.clear();
        one.automatic = false;
        one.host = place.host;
        one.port = place.port;
        one.label = place.text();
    }
    return all;
}

SeedCheckup::SeedCheckup(nodes::NodeUri uri, Nanos limit, env::Env& env,
                         nodes::CheckupEvents& events)
    : uri_(std::move(uri)),
      events_(events),
      question_(uri_, uri_.by_sentinel() ? nodes::primary_question(uri_) : nodes::slots_question(),
                limit, env, *this) {
    question_.ask();
}

bool SeedCheckup::on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) {
    const bool helps = uri_.by_sentinel() ? nodes::take_primary(reply, uri_)
                                          : !nodes::primaries_in(reply, seed, uri_).empty();
    if (helps) events_.on_checked();
    return helps;
}

void SeedCheckup::on_no_seed(const Cause& cause) {
    failure_ = uri_.seeds.front().text() + " cannot be used: " + cause.text;
    events_.on_checked();
}

}  // namespace quorumlock::cli
