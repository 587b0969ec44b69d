#include "tools/cli/servers/job_records.h"

#include <algorithm>
#include <format>
#include <list>
#include <optional>
#include <string>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"
#include "tools/cli/common/own_loop.h"
#include "tools/cli/servers/redis_facts.h"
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

/// Passes the key on if it is a record. The prefix itself may contain kMarkPrefix.
AfterRecord report_record(std::string_view key, std::optional<int> database,
                          const OnRecord& on_record) {
    for (std::size_t at = 0; (at = key.find(nodes::kMarkPrefix, at)) != key.npos; ++at) {
        const std::string_view prefix = key.substr(0, at), name = record_name_of(key, prefix);
        if (!name.empty()) return on_record({database, std::string(prefix)}, name);
    }
    return AfterRecord::go_on;
}

/// What the scans of all servers share.
struct RecordScans {
    const OnRecord& on_record;
    const Nanos time_limit;
    const std::string pattern;
    const bool every_database;
    OwnLoop& loop;
    RecordSearch found{};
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
        ++all_.found.may_share_database;
        questions_.start();
    }

  private:
    void on_connected() override {
        if (const int database = questions_.uri().database; database != 0) {
            questions_.ask({"SELECT", resp::Decimal(database).view()});
        }
        cursor_ = "0";
        awaits_id_ = awaits_info_ = all_.every_database;
        if (awaits_id_) questions_.ask({"CLIENT", "ID"});
        if (awaits_info_) questions_.ask({"INFO"});
        next_batch();
    }

    void on_answer(std::size_t index, const resp::Value& reply) override {
        const bool is_select = index == 0 && questions_.uri().database != 0;
        const bool refused = reply.type == resp::Type::error;
        if (!is_select && std::exchange(awaits_id_, false)) {
            no_id_ = refused ? reply.text : "";
            return;
        }
        if (!is_select && std::exchange(awaits_info_, false))
            return take_databases(refused ? "" : reply.text);
        if (refused) return end(refusal(reply.text));
        if (reply.type != resp::Type::array) return;  // SELECT, DEL
        if (reply.size != 2) return end({CauseClass::broken, nodes::odd_scan_text(reply)});
        if (reply.elements[0].text != "0") cursor_ = std::string(reply.elements[0].text);
        awaits_keys_ = false;
        const resp::Value& keys = reply.elements[1];
        for (std::size_t i = 0; i < keys.size && !all_.stopped; ++i) {
            const AfterRecord then =
                report_record(keys.elements[i].text, database_, all_.on_record);
            if (then == AfterRecord::remove) to_remove_.emplace_back(keys.elements[i].text);
            all_.stopped = then == AfterRecord::stop;
        }
    }

    void on_batch_answered() override {
        if (awaits_keys_) return end({CauseClass::broken, "SCAN got a reply of the wrong type"});
        if (!all_.stopped && !cursor_ && to_remove_.empty() && !other_databases_.empty()) {
            database_ = other_databases_.back();
            other_databases_.pop_back();
            questions_.ask({"SELECT", resp::Decimal(*database_).view()});
            cursor_ = "0";
        }
        if (all_.stopped || (!cursor_ && to_remove_.empty())) return end({});
        next_batch();
    }

    void on_failed(const Cause& cause) override { end(cause); }

    /// The URI is not to blame for a refusal in another database.
    Cause refusal(std::string_view error) const {
        const Cause cause = nodes::cause_of(error, /*is_uris_database=*/!database_);
        return database_ ? with_lead(std::format("in database {}: ", *database_), cause) : cause;
    }

    /// Lines such as "db3:keys=7".
    void take_databases(std::string_view info) {
        for (const std::string_view line : split(info, '\n')) {
            if (!line.starts_with("db")) continue;
            const auto number = parse_number<int>(cut(line.substr(2), ':').before);
            if (number && *number != questions_.uri().database) other_databases_.push_back(*number);
        }
        if (!other_databases_.empty()) all_.found.has_other_databases = true;
        if (nodes::seems_behind_proxy(no_id_, info)) {
            other_databases_.clear();
            all_.found.proxy = questions_.uri().label;
        } else {
            --all_.found.may_share_database;
        }
    }

    void next_batch() {
        for (const std::string& key : std::exchange(to_remove_, {})) questions_.ask({"DEL", key});
        if (const auto cursor = std::exchange(cursor_, std::nullopt)) {
            questions_.ask_for_keys({"SCAN", *cursor, "MATCH", all_.pattern, "COUNT", "500"});
            awaits_keys_ = true;
        }
        questions_.send();
    }

    void end(Cause cause) {
        questions_.stop();
        if (in_cluster_ && cause.kind != CauseClass::none) {
            cause = with_lead(questions_.uri().label + ": ", cause);
        }
        all_.end_one(failure_, cause);
    }

    RecordScans& all_;
    Cause& failure_;
    const bool in_cluster_;  ///< The node's name does not say which of its servers has failed.
    nodes::RedisQuestions questions_;
    std::optional<std::string> cursor_;  ///< Of the next SCAN. nullopt: there is none.
    std::vector<std::string> to_remove_;
    std::vector<int> other_databases_;  ///< Those that are still to be searched.
    std::optional<int> database_;       ///< nullopt: that of the URI.
    std::string no_id_;                 ///< The error reply to CLIENT ID.
    bool awaits_keys_ = false, awaits_id_ = false, awaits_info_ = false;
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

Result<RecordSearch> scan_for_records(const Settings& settings, bool every_scope,
                                      const OnRecord& on_record) {
    auto uris = parse_nodes(settings.nodes);
    if (!uris) return uris.error();
    find_clusters(*uris, settings.service.connect_timeout);
    for (const nodes::NodeUri& uri : *uris) {
        if (!uri.is_dapr()) continue;
        return Error(Errc::unsupported, uri.label + ": a Dapr sidecar keeps no records of jobs");
    }
    OwnLoop loop;
    if (auto opened = loop.open(); !opened) return std::move(opened).error();
    // Otherwise nothing says which databases of two servers belong together.
    const bool same_database = std::ranges::all_of(*uris, [&uris](const nodes::NodeUri& uri) {
        return !uri.is_cluster() && uri.database == uris->front().database;
    });
    const std::string prefix_pattern = every_scope ? "*" : settings.service.prefix;
    RecordScans all{on_record, settings.service.connect_timeout,
                    prefix_pattern + std::string(nodes::kMarkPrefix) + "*",
                    every_scope && same_database, loop};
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
    for (std::size_t i = 0; i < failures.size(); ++i) {
        if (failures[i].kind == CauseClass::none) continue;
        all.found.failed.push_back({(*uris)[i].label, NodeVote::failed, failures[i].text,
                                    failures[i].kind, failures[i].parts});
    }
    return std::move(all.found);
}

}  // namespace

Result<std::vector<NodeReport>> search_records(
    const Settings& settings, const std::function<AfterRecord(std::string_view name)>& on_record) {
    auto found =
        scan_for_records(settings, false, [&](const RecordScope& scope, std::string_view name) {
            return scope.prefix == settings.service.prefix ? on_record(name) : AfterRecord::go_on;
        });
    if (!found) return std::move(found).error();
    return std::move(found->failed);
}

Result<RecordSearch> search_all_records(const Settings& settings, const OnRecord& on_record) {
    return scan_for_records(settings, true, on_record);
}

}  // namespace quorumlock::cli
