#include "tests/sim/redis/sentinel.h"

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace quorumlock::sim {

namespace {

void write_texts(ReplyWriter& reply, std::initializer_list<std::string_view> texts) {
    reply.array(texts.size());
    for (const std::string_view text : texts) reply.bulk(text);
}

}  // namespace

void answer_as_sentinel(const SentinelView& view, std::string_view id, const Words& words,
                        ReplyWriter& reply) {
    const std::string_view subcommand = words.size() >= 2 ? words[1] : std::string_view{};
    if (is_word(subcommand, "get-master-addr-by-name")) {
        write_texts(reply, {view.promoted.empty() ? view.primary : view.promoted, "6379"});
    } else if (is_word(subcommand, "master")) {
        write_texts(reply, {"ip", view.primary, "port", "6379", "flags",
                            view.failing_over ? "master,failover_in_progress" : "master",
                            "config-epoch", std::to_string(view.epoch), "num-slaves", "1"});
    } else if (is_word(subcommand, "sentinels")) {
        reply.array(view.others.size());
        for (const KnownPeer& other : view.others) {
            write_texts(reply, {"ip", other.address, "runid", other.run_id, "port", "6379", "flags",
                                "sentinel"});
        }
    } else if (is_word(subcommand, "myid")) {
        if (!view.no_myid) return reply.bulk(id);
        reply.error("NOPERM this user has no permissions to run the 'sentinel|myid' command");
    } else {
        reply.error("ERR the simulation lacks this subcommand of SENTINEL");
    }
}

void answer_cluster_slots(const std::vector<KnownPeer>& shard, ReplyWriter& reply) {
    std::vector<std::vector<KnownPeer>> shards(1);
    for (const KnownPeer& member : shard) {
        if (member.address.empty()) {
            shards.emplace_back();
        } else {
            shards.back().push_back(member);
        }
    }
    const auto count = static_cast<std::int64_t>(shards.size());
    reply.array(shards.size());
    for (std::int64_t number = 0; const std::vector<KnownPeer>& members : shards) {
        reply.array(2 + members.size());
        reply.integer(16384 * number / count);
        reply.integer(16384 * ++number / count - 1);
        for (const KnownPeer& member : members) {
            reply.array(3);
            reply.bulk(member.address);
            reply.integer(6379);
            reply.bulk(member.run_id);
        }
    }
}

}  // namespace quorumlock::sim
