#include "tools/cli/servers/lock_searches.h"

#include <algorithm>
#include <cstddef>
#include <list>
#include <optional>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "tools/cli/servers/lock_search.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {

/// Searches one node: a server, or each primary of a cluster.
class NodeSearch final : private nodes::SeedQuestion::Events {
  public:
    NodeSearch(nodes::NodeUri uri, std::size_t node, const nodes::LockSearchOptions& options,
               nodes::FoundLocks& found, env::Env& env, nodes::LockSearch::Events& events)
        : uri_(std::move(uri)),
          node_(node),
          options_(options),
          found_(found),
          env_(env),
          events_(events) {
        if (uri_.is_cluster()) {
            nodes::SeedQuestion::Events& self = *this;
            slots_.emplace(uri_, nodes::slots_question(), options.time_limit, env, self);
            ask_for_primaries();
        } else {
            add(uri_);
        }
    }

    bool busy() const {
        return asking_ || std::ranges::any_of(searches_, &nodes::LockSearch::busy);
    }
    void read_keys() {
        for (nodes::LockSearch& each : searches_) each.read_keys();
    }
    void find_names() {
        for (nodes::LockSearch& each : searches_) each.find_names();
        if (slots_) ask_for_primaries();
    }

    LockSearches::Server state() const {
        LockSearches::Server all{uri_.label, searches_.empty() ? no_seed_ : Cause{}, true};
        for (const nodes::LockSearch& each : searches_) {
            all.searched = all.searched && each.searched();
            if (each.cause().kind == CauseClass::none) continue;
            all.cause = each.cause();
            if (slots_) all.cause = with_lead(each.label() + ": ", all.cause);
        }
        return all;
    }

  private:
    void add(const nodes::NodeUri& server) {
        auto& search = searches_.emplace_back(server, node_, options_, found_, env_, events_);
        search.find_names();
        search.start();
    }
    void ask_for_primaries() {
        if (!std::exchange(asking_, true)) slots_->ask();
    }

    bool on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) override {
        const auto primaries = nodes::primaries_in(reply, seed, uri_);
        if (primaries.empty()) return false;
        asking_ = false;
        searches_.remove_if([&primaries](const nodes::LockSearch& search) {
            return std::ranges::none_of(primaries, [&search](const nodes::ClusterPrimary& primary) {
                return primary.uri.label == search.label();
            });
        });
        for (const nodes::ClusterPrimary& primary : primaries) {
            if (std::ranges::count(searches_, primary.uri.label, &nodes::LockSearch::label) == 0)
                add(primary.uri);
        }
        return true;
    }
    void on_no_seed(const Cause& cause) override {
        asking_ = false;
        no_seed_ = cause;
        events_.on_search_idle();
    }

    const nodes::NodeUri uri_;
    const std::size_t node_;
    const nodes::LockSearchOptions& options_;
    nodes::FoundLocks& found_;
    env::Env& env_;
    nodes::LockSearch::Events& events_;
    std::list<nodes::LockSearch> searches_;
    std::optional<nodes::SeedQuestion> slots_;  ///< Only for a cluster.
    Cause no_seed_{CauseClass::unreachable, "no answer yet"};
    bool asking_ = false;
};

struct LockSearches::State final : nodes::LockSearch::Events {
    State(nodes::LockSearchOptions with, nodes::FoundLocks& into, std::function<void()> idle)
        : options(std::move(with)), found(into), on_idle(std::move(idle)) {}

    bool busy() const {
        return std::ranges::any_of(searches, [](const auto& each) { return each->busy(); });
    }

    void on_search_idle() override {
        if (busy()) return;
        // Also ask each server for the names that the others have found.
        if (!std::exchange(read, true)) {
            for (const auto& each : searches) each->read_keys();
            if (busy()) return;
        }
        on_idle();
    }

    nodes::LockSearchOptions options;
    nodes::FoundLocks& found;
    std::function<void()> on_idle;
    std::vector<std::unique_ptr<NodeSearch>> searches;
    bool read = false;
};

LockSearches::LockSearches(nodes::LockSearchOptions options, nodes::FoundLocks& found,
                           std::function<void()> on_idle)
    : state_(std::make_unique<State>(std::move(options), found, std::move(on_idle))) {}

LockSearches::~LockSearches() = default;

Result<void> LockSearches::start(const std::vector<std::string>& uris, env::Env& env) {
    auto parsed = searchable_servers(uris);
    if (!parsed) return std::move(parsed).error();
    find_clusters(*parsed, state_->options.time_limit);
    state_->options.nodes = parsed->size();
    for (std::size_t i = 0; i < parsed->size(); ++i) {
        state_->searches.push_back(std::make_unique<NodeSearch>(
            std::move((*parsed)[i]), i, state_->options, state_->found, env, *state_));
    }
    return {};
}

void LockSearches::refresh() {
    for (const auto& each : state_->searches) {
        each->read_keys();
        each->find_names();
    }
}

std::vector<LockSearches::Server> LockSearches::servers() const {
    std::vector<Server> all;
    all.reserve(state_->searches.size());
    for (const auto& each : state_->searches) {
        all.push_back(each->state());
    }
    return all;
}

}  // namespace quorumlock::cli
