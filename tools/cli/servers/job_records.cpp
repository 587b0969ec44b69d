#include "tools/cli/servers/job_records.h"

#include <list>
#include <optional>
#include <string>
#include <utility>

#include "lib/nodes/redis/cluster_node.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"
#include "tools/cli/common/own_loop.h"
#include "tools/cli/servers/redis_questions.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {
namespace {

/// The reverse of mark_key(). Empty if the key is not a record.
std::string_view record_name_of(std::string_view key, std::string_view prefix) {
    if (!key.starts_with(prefix)) return {};
    key.remove_prefix(prefix.size());
    if (!key.starts_with(nodes::kMarkPrefix) || key.size() < nodes::kMarkPrefix.size() + 3)
        return {};
    std::string_view name = key.substr(nodes::kMarkPrefix.size() + 1);
    if (key[nodes::kMarkPrefix.size()] == '{') name.remove_suffix(1);
    if (nodes::mark_key(name) != key || !name.starts_with(prefix)) return {};
    return name.substr(prefix.size());
}

/// What the scans of all servers share.
struct RecordScans {
    const std::function<AfterRecord(std::string_view)>& on_record;
    const Nanos time_limit;
    const std::string& prefix;
    OwnLoop& loop;
    int open = 0;
    bool stopped = false;

    /// `failure`: that of the node, which keeps its first one.
    void end_one(Cause& failure, const Cause& cause) {
        if (failure.kind == CauseClass::none) failure = cause;
        if (--open == 0) loop.end();
    }
};

class RecordScan final : private nodes::QuestionEvents {
  public:
    RecordScan(nodes::NodeUri uri, RecordScans& all, Cause& failure, bool in_cluster = false)
        : all_(all),
          failure_(failure),
          in_cluster_(in_cluster),
          questions_(std::move(uri), all.time_limit, all.loop.env(), *this) {
        ++all_.open;
        questions_.start();
    }

  private:
    void on_connected() override {
        if (const int database = questions_.uri().database; database != 0) {
            questions_.ask({"SELECT", resp::Decimal(database).view()});
        }
        cursor_ = "0";
        next_batch();
    }

    void on_answer(std::size_t /*index*/, const resp::Value& reply) override {
        if (reply.type == resp::Type::error) return end(nodes::cause_of(reply.text));
        if (reply.type != resp::Type::array || reply.size != 2) return;  // SELECT, DEL
        if (reply.elements[0].text != "0") cursor_ = std::string(reply.elements[0].text);
        awaits_keys_ = false;
        const resp::Value& keys = reply.elements[1];
        for (std::size_t i = 0; i < keys.size && !all_.stopped; ++i) {
            const std::string_view name = record_name_of(keys.elements[i].text, all_.prefix);
            const AfterRecord then = name.empty() ? AfterRecord::go_on : all_.on_record(name);
            if (then == AfterRecord::remove) to_remove_.emplace_back(keys.elements[i].text);
            all_.stopped = then == AfterRecord::stop;
        }
    }

    void on_batch_answered() override {
        if (awaits_keys_) return end({CauseClass::broken, "SCAN got a reply of the wrong type"});
        if (all_.stopped || (!cursor_ && to_remove_.empty())) return end({});
        next_batch();
    }

    void on_failed(const Cause& cause) override { end(cause); }

    void next_batch() {
        for (const std::string& key : std::exchange(to_remove_, {})) questions_.ask({"DEL", key});
        if (const auto cursor = std::exchange(cursor_, std::nullopt)) {
            const std::string pattern = all_.prefix + std::string(nodes::kMarkPrefix) + "*";
            questions_.ask({"SCAN", *cursor, "MATCH", pattern, "COUNT", "500"});
            awaits_keys_ = true;
        }
        questions_.send();
    }

    void end(Cause cause) {
        questions_.stop();
        if (in_cluster_ && cause.kind != CauseClass::none) {
            cause.text = questions_.uri().label + ": " + cause.text;
        }
        all_.end_one(failure_, cause);
    }

    RecordScans& all_;
    Cause& failure_;
    const bool in_cluster_;  ///< The node's name does not say which of its servers has failed.
    nodes::RedisQuestions questions_;
    std::optional<std::string> cursor_;  ///< Of the next SCAN. nullopt: there is none.
    std::vector<std::string> to_remove_;
    bool awaits_keys_ = false;
};

/// Scans each primary of a cluster.
class ClusterRecordScan final : private nodes::SeedQuestion::Events {
  public:
    ClusterRecordScan(const nodes::NodeUri& uri, RecordScans& all, Cause& failure)
        : uri_(uri),
          all_(all),
          failure_(failure),
          question_(uri, nodes::slots_question(), all.time_limit, all.loop.env(), *this) {
        ++all_.open;
        question_.ask();
    }

  private:
    bool on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) override {
        for (nodes::ClusterPrimary& primary : nodes::primaries_in(reply, seed, uri_)) {
            scans_.emplace_back(std::move(primary.uri), all_, failure_, true);
        }
        if (!scans_.empty()) all_.end_one(failure_, {});
        return !scans_.empty();
    }
    void on_no_seed(const Cause& cause) override { all_.end_one(failure_, cause); }

    const nodes::NodeUri& uri_;
    RecordScans& all_;
    Cause& failure_;
    nodes::SeedQuestion question_;
    std::list<RecordScan> scans_;
};

}  // namespace

Result<std::vector<NodeReport>> search_records(
    const Settings& settings, const std::function<AfterRecord(std::string_view name)>& on_record) {
    const auto uris = parse_nodes(settings.nodes);
    if (!uris) return uris.error();
    for (const nodes::NodeUri& uri : *uris) {
        if (!uri.is_dapr()) continue;
        return Error(Errc::unsupported, uri.label + ": a Dapr sidecar keeps no records of jobs");
    }
    OwnLoop loop;
    if (auto opened = loop.open(); !opened) return std::move(opened).error();
    RecordScans all{on_record, settings.service.connect_timeout, settings.service.prefix, loop};
    std::vector<Cause> failures(uris->size());
    std::list<RecordScan> servers;
    std::list<ClusterRecordScan> clusters;
    for (std::size_t i = 0; i < uris->size(); ++i) {
        const nodes::NodeUri& uri = (*uris)[i];
        if (uri.is_cluster()) {
            clusters.emplace_back(uri, all, failures[i]);
        } else if (uri.kind != nodes::NodeUri::Kind::memory) {
            servers.emplace_back(uri, all, failures[i]);
        }
    }
    if (all.open > 0) loop.run();
    std::vector<NodeReport> reports;
    for (std::size_t i = 0; i < failures.size(); ++i) {
        if (failures[i].kind == CauseClass::none) continue;
        reports.push_back({(*uris)[i].label, NodeVote::failed, failures[i].text, failures[i].kind});
    }
    return reports;
}

}  // namespace quorumlock::cli
