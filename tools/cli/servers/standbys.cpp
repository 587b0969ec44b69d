#include "tools/cli/servers/standbys.h"

#include <algorithm>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::cli {
namespace {

std::vector<HostAndPort> replicas_of(const nodes::RedisCheckup& primary) {
    constexpr std::size_t kMaxReplicas = 16;
    std::vector<HostAndPort> places;
    for (const nodes::ListedReplica& replica : primary.facts().replicas()) {
        if (is_name(replica.host, "-_.:") && replica.port != 0 && places.size() < kMaxReplicas)
            places.push_back(primary.uri().reachable({replica.host, replica.port}));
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
      limit_(limit),
      env_(env),
      events_(events),
      question_(uri_, uri_.by_sentinel() ? nodes::primary_question(uri_) : nodes::slots_question(),
                limit, env, *this) {
    question_.ask();
}

bool SeedCheckup::on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) {
    const bool helps = uri_.by_sentinel() ? nodes::take_primary(reply, uri_)
                                          : !nodes::primaries_in(reply, seed, uri_).empty();
    if (!helps) return false;
    if (uri_.by_sentinel()) {
        view_.place = uri_.seeds.front().text();
        view_.primary = uri_.primary;
        nodes::QuestionEvents& self = *this;
        sentinel_.emplace(seed, limit_, env_, self).start();  // `seed` has the login that worked.
    } else {
        events_.on_checked();
    }
    return true;
}

void SeedCheckup::on_connected() {
    sentinel_->ask({"SENTINEL", "CKQUORUM", uri_.primary});
    // A lone Sentinel has its quorum even if it cannot log in to the primary.
    sentinel_->ask({"SENTINEL", "MASTER", uri_.primary});
    sentinel_->send();
}

void SeedCheckup::on_answer(std::size_t /*index*/, const resp::Value& reply) {
    if (reply.type == resp::Type::error && reply.text.starts_with("NOQUORUM"))
        view_.no_quorum = nodes::one_line(reply.text);
    // "OK 3 usable Sentinels. ..." or "NOQUORUM 3 usable Sentinels. ..."
    if (const Cut count = cut(cut(reply.text, ' ').after, ' '); count.after.starts_with("usable"))
        usable_ = parse_number<std::uint16_t>(count.before);
    std::optional<int> others, quorum;
    for (std::size_t i = 0; reply.type == resp::Type::array && i + 1 < reply.size; i += 2) {
        const std::string_view name = reply.elements[i].text, value = reply.elements[i + 1].text;
        if (name == "flags")
            view_.primary_down =
                std::ranges::count(split(value, ','), std::string_view("s_down")) > 0;
        if (name == "num-other-sentinels") others = parse_number<std::uint16_t>(value);
        if (name == "quorum") quorum = parse_number<int>(value);
        if (name == "down-after-milliseconds") view_.down_after = nodes::timeout_in(value);
    }
    if (!others || !quorum) return;
    view_.quorum = *quorum;
    const int known = *others + 1, usable = usable_.value_or(known);
    view_.unreached = std::max(0, known - usable);
    // A failover also needs a majority of all that it knows, including the dead ones.
    view_.none_spare = usable <= std::max(*quorum, known / 2 + 1);
}

void SeedCheckup::on_batch_answered() {
    sentinel_->stop();
    events_.on_checked();
}

void SeedCheckup::on_no_seed(const Cause& cause) {
    failure_ = with_lead(uri_.seeds.front().text() + " cannot be used: ", cause);
    events_.on_checked();
}

}  // namespace quorumlock::cli
