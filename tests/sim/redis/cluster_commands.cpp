#include "tests/sim/redis/cluster_commands.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace quorumlock::sim {

namespace {

void write_member(const ClusterMember& member, ReplyWriter& reply) {
    reply.array(4);
    reply.bulk(member.address);
    reply.integer(member.port);
    reply.bulk(member.id);
    reply.array(0);  // Its host name, if it had one.
}

void write_slots(const ClusterView& view, ReplyWriter& reply) {
    const std::size_t start = reply.position();
    std::size_t ranges = 0;
    view.owners.each_range([&](int first, int last, int owner) {
        if (owner == kNoMember) return;
        ++ranges;
        const auto is_listed = [owner](const ClusterMember& member) {
            return member.primary == owner && !member.failed;
        };
        reply.array(3 + static_cast<std::size_t>(std::ranges::count_if(view.members, is_listed)));
        reply.integer(first);
        reply.integer(last);
        write_member(view.members.at(owner), reply);
        for (const ClusterMember& member : view.members) {
            if (is_listed(member)) write_member(member, reply);
        }
    });
    reply.insert_array(start, ranges);
}

/// Unlike keys_of(), it knows the keys of writes too.
std::span<const std::string_view> routed_keys(const CommandRow& row, const Words& words) {
    const std::span<const std::string_view> all(words);
    if (row.keys == KeyWords::counted) {
        const std::int64_t count = whole_number(words[2]).value_or(0);
        return count < 0 || count > std::ssize(words) - 3 ? all.first(0) : keys_of(row, words);
    }
    if (row.name == "del" || row.keys == KeyWords::all) return all.subspan(1);
    const bool has_key = (row.flags & (kWrite | kReads)) != 0 && row.name != "flushall";
    return has_key && words.size() > 1 ? all.subspan(1, 1) : all.first(0);
}

std::string redirect_to(const char* how, int slot, const ClusterMember& member) {
    return how + std::to_string(slot) + " " + member.address + ":" + std::to_string(member.port);
}

}  // namespace

bool answer_as_member(const ClusterView& view, Client& client, const Words& words,
                      ReplyWriter& reply) {
    if (is_word(words.front(), "asking")) {
        client.asking = true;
        reply.ok();
    } else if (is_word(words.front(), "cluster") && words.size() == 2 &&
               is_word(words[1], "slots")) {
        write_slots(view, reply);
    } else {
        return false;
    }
    return true;
}

/// The checks are in the server's order.
std::string redirection(const RedisCore& server, const Client& client, const CommandRow& row,
                        const Words& words) {
    if (!server.state.cluster) return {};
    const ClusterView& view = *server.state.cluster;
    const std::span<const std::string_view> keys = routed_keys(row, words);
    if (keys.empty()) return {};
    const int slot = hash_slot(keys.front());
    const int owner = view.owners.of(slot);
    if (owner == kNoMember) return "CLUSTERDOWN Hash slot not served";
    if (std::ranges::any_of(keys.subspan(1), [slot](auto key) { return hash_slot(key) != slot; }))
        return "CROSSSLOT Keys in request don't hash to the same slot";
    if (view.down) return "CLUSTERDOWN The cluster is down";

    const bool migrates = owner == view.self && view.migrating.contains(slot);
    if (migrates || (client.asking && view.importing.contains(slot))) {
        const auto missing = std::ranges::count_if(keys, [&](std::string_view key) {
            return server.keys().peek(key, whole_ms_of(server.now())) == nullptr;
        });
        if (migrates && missing == std::ssize(keys))
            return redirect_to("ASK ", slot, view.members.at(view.migrating.at(slot)));
        const bool has_several = std::ranges::count(keys, keys.front()) != std::ssize(keys);
        if (missing > 0 && has_several)
            return "TRYAGAIN Multiple keys request during rehashing of slot";
        return {};
    }
    return owner == view.self ? "" : redirect_to("MOVED ", slot, view.members.at(owner));
}

}  // namespace quorumlock::sim
