#include "tools/cli/servers/lock_searches.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "tools/cli/servers/lock_search.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {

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
    std::vector<std::unique_ptr<nodes::LockSearch>> searches;
    bool read = false;
};

LockSearches::LockSearches(nodes::LockSearchOptions options, nodes::FoundLocks& found,
                           std::function<void()> on_idle)
    : state_(std::make_unique<State>(std::move(options), found, std::move(on_idle))) {}

LockSearches::~LockSearches() = default;

Result<void> LockSearches::start(const std::vector<std::string>& uris, env::Env& env) {
    auto parsed = searchable_servers(uris);
    if (!parsed) return std::move(parsed).error();
    state_->options.nodes = parsed->size();
    for (std::size_t i = 0; i < parsed->size(); ++i) {
        const auto& search = state_->searches.emplace_back(std::make_unique<nodes::LockSearch>(
            std::move((*parsed)[i]), i, state_->options, state_->found, env, *state_));
        search->find_names();
        search->start();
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
        all.push_back({each->label(), each->cause(), each->searched()});
    }
    return all;
}

}  // namespace quorumlock::cli
