#include "tools/cli/servers/server_marks.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/bounds.h"
#include "lib/nodes/redis/cluster/slot_ranges.h"
#include "lib/nodes/redis/connecting/mark_commands.h"
#include "lib/nodes/redis/database_pin.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/nodes/redis/redis_scripts.h"
#include "lib/resp/writer.h"
#include "tools/cli/servers/blocking_questions.h"
#include "tools/cli/servers/redis_checkup.h"
#include "tools/cli/servers/redis_questions.h"

namespace quorumlock::cli {
namespace {

Error unusable_mark(const std::string& label, const Cause& cause) {
    return {Errc::no_quorum,
            "the key that holds the server's quarantine cannot be used",
            {{label, NodeVote::failed, cause.text, cause.kind, cause.parts}}};
}

BlockingQuestion info_question(nodes::RedisFacts& facts) {
    return {resp::command({"INFO"}), [&facts](const resp::Value& reply) {
                if (reply.type == resp::Type::error) facts.failed = nodes::cause_of(reply.text);
                if (reply.type == resp::Type::string) facts.info = reply.text;
            }};
}

}  // namespace

MarkedPrimary::MarkedPrimary(const nodes::NodeUri& uri, std::string prefix, Nanos limit)
    : uri_(std::make_shared<nodes::NodeUri>(uri)), prefix_(std::move(prefix)), limit_(limit) {}

const std::string& MarkedPrimary::label() const noexcept { return uri_->label; }

Result<std::vector<MarkedPrimary>> MarkedPrimary::read_all(const std::string& uri,
                                                           const std::string& prefix, Nanos limit) {
    auto uris = parse_nodes({uri});
    if (!uris) return std::move(uris).error();
    find_clusters(*uris, limit);
    const nodes::NodeUri& node = uris->front();
    std::vector<MarkedPrimary> all;
    if (node.is_cluster()) {
        ask_a_seed(node, nodes::slots_question(), limit, [&](const auto& reply, const auto& seed) {
            for (const nodes::ClusterPrimary& member : nodes::primaries_in(reply, seed, node)) {
                all.push_back({member.uri, prefix, limit});
                all.back().id_ = member.id;
                all.back().tag_ = member.tag;
            }
        });
        if (all.empty()) return Error(Errc::no_quorum, "the cluster has not named its primaries");
    } else if (!node.is_dapr() && node.kind != nodes::NodeUri::Kind::memory) {
        all.push_back({node, prefix, limit});
    }
    for (MarkedPrimary& primary : all) {
        if (auto read = primary.read(); !read) return std::move(read).error();
    }
    return all;
}

Result<void> MarkedPrimary::read() {
    std::vector<BlockingQuestion> questions{info_question(facts_)};
    if (uri_->database != 0) {
        questions.push_back({resp::command({"EVAL", nodes::kSelectScript, "0", "-",
                                            resp::Decimal(uri_->database).view()}),
                             [this](const resp::Value& reply) {
                                 facts_.scripts_select = reply.type != resp::Type::error;
                             }});
    }
    questions.push_back({resp::command({"TIME"}), [this](const resp::Value& reply) {
                             facts_.wall = nodes::shown_time(reply);
                         }});
    Cause failure = ask_a_server(*uri_, questions, limit_);
    if (failure.kind == CauseClass::none) failure = facts_.failed;
    if (failure.kind != CauseClass::none) return unusable_mark(label(), failure);
    // A proxy may answer TIME itself, but the INFO of Redis 6.0 lacks the clock.
    if (const auto shown = facts_.count("server_time_usec"))
        facts_.wall = clamped<std::chrono::microseconds>(*shown);
    auto stored = swap("", "");
    if (!stored) return std::move(stored).error();
    facts_.mark = *std::move(stored);
    return {};
}

Result<std::string> MarkedPrimary::swap(const std::string& stored, const std::string& wanted,
                                        const std::string& memo) const {
    std::string command =
        nodes::mark_swap_command(nodes::server_mark_key(prefix_, id_, tag_), stored, wanted, memo);
    // A proxy may forget SELECT (rule G9).
    if (std::string room; facts_.scripts_select.value_or(false))
        command = std::string(nodes::pin_database(command, uri_->database, room));
    std::string text;
    Cause refusal;
    const auto note_refusal = [&refusal](const resp::Value& reply) {
        if (reply.type == resp::Type::error) refusal = nodes::cause_of(reply.text);
    };
    std::vector<BlockingQuestion> questions;
    if (uri_->database != 0) {
        questions.push_back(
            {resp::command({"SELECT", resp::Decimal(uri_->database).view()}), note_refusal});
    }
    questions.push_back({std::move(command), [&](const resp::Value& reply) {
                             note_refusal(reply);
                             text = reply.text;
                         }});
    nodes::NodeUri uri = *uri_;
    const Cause failure = ask_a_server(uri, questions, limit_);
    if (failure.kind != CauseClass::none) return unusable_mark(label(), failure);
    if (refusal.kind != CauseClass::none) return unusable_mark(label(), refusal);
    return text;
}

Result<bool> MarkedPrimary::end_quarantine(const protocol::ServerMark& ended) const {
    const auto stored = swap(facts_.mark.value_or(""), ended.text());
    if (!stored) return stored.error();
    if (*stored != ended.text()) return false;
    // Only now, because a memo cannot be taken back. Without it, only a missing mark costs time.
    (void)swap("", "", nodes::memo_text(protocol::Memo::over, ended.server));
    return true;
}

/// Each member's mark has a key of its own, so a promoted replica keeps those of its predecessors.
std::optional<protocol::ServerMark> MarkedPrimary::read_former_mark() const {
    if (tag_.empty()) return std::nullopt;
    std::optional<protocol::ServerMark> latest;
    const auto take_mark = [&latest](const resp::Value& reply) {
        if (reply.type != resp::Type::string) return;
        auto mark = protocol::ServerMark::parse(reply.text);
        if (mark && (!latest || mark->since > latest->since)) latest = std::move(mark);
    };
    std::vector<BlockingQuestion> reads;
    const auto take_members = [&](const resp::Value& reply) {
        if (reply.type != resp::Type::string) return;
        for (const std::string_view line : split(reply.text, '\n')) {
            const std::string_view id = cut(line, ' ').before;
            if (id.empty() || id == id_) continue;
            reads.push_back(
                {resp::command({"GET", nodes::server_mark_key(prefix_, id, tag_)}), take_mark});
        }
    };
    nodes::NodeUri uri = *uri_;
    (void)ask_a_server(uri, {{resp::command({"CLUSTER", "NODES"}), take_members}}, limit_);
    if (reads.empty()) return std::nullopt;
    if (uri.database != 0) {
        reads.insert(reads.begin(), {resp::command({"SELECT", resp::Decimal(uri.database).view()}),
                                     [](const resp::Value&) {}});
    }
    return ask_a_server(uri, reads, limit_).kind == CauseClass::none ? latest : std::nullopt;
}

std::vector<HostAndPort> MarkedPrimary::peers() const {
    constexpr std::size_t kMaxPeers = 16;
    std::vector<HostAndPort> places;
    if (uri_->automatic) places = uri_->seeds;
    for (const nodes::ListedReplica& replica : facts_.replicas()) {
        const bool is_hidden = replica.port == 0 || replica.host == "0.0.0.0";
        if (is_hidden || !is_name(replica.host, "-_.:") || places.size() >= kMaxPeers) continue;
        const HostAndPort place = uri_->reachable({replica.host, replica.port});
        if (!std::ranges::contains(places, place)) places.push_back(place);
    }
    std::erase(places, HostAndPort{uri_->host, uri_->port});
    return places;
}

nodes::RedisFacts MarkedPrimary::ask_peer(const HostAndPort& place) const {
    nodes::NodeUri uri = *uri_;
    uri.seeds.clear();
    uri.primary.clear();
    uri.automatic = false;
    uri.host = place.host;
    uri.port = place.port;
    uri.kind = nodes::NodeUri::Kind::redis_tcp;
    uri.path.clear();
    nodes::RedisFacts facts;
    const Cause failure = ask_a_server(uri, {info_question(facts)}, limit_);
    if (failure.kind != CauseClass::none) facts.failed = failure;
    return facts;
}

void end_probation(const std::string& uri, Nanos limit) {
    auto parsed = nodes::parse_node_uri(uri);
    if (!parsed) return;
    // After a failure, the first lock only takes 2 s.
    (void)ask_a_server(
        *parsed,
        {{resp::command({"SCRIPT", "LOAD", nodes::kProbationScript}), [](const resp::Value&) {}}},
        limit);
}

}  // namespace quorumlock::cli
