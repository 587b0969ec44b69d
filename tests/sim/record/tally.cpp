#include "tests/sim/record/tally.h"

#include <algorithm>

#include "lib/service/loop/rounds/round.h"

namespace quorumlock::sim {

bool Grant::is_valid() const {
    const bool is_same = lease->token() == token || lease->token() == token.for_reader();
    return is_same && !process->cut_off() && lease->hold() == detail::Hold::held &&
           Instant(Nanos(process->reading())) < lease->validity_end();
}

void Tally::on_grant(const Grant& grant) {
    std::vector<Grant>& others = grants_[std::string(grant.lease->resource())];
    std::erase_if(others, [](const Grant& other) { return !other.is_valid(); });
    if (!grant.is_valid()) return;
    totals.overlaps += std::ranges::any_of(others, [&](const Grant& other) {
        // A writer that is downgrading has agreed to share the lock.
        const bool reads = other.lease->token().shared() ||
                           detail::Round::is_open(*other.lease, nodes::Step::swap);
        return !reads || !grant.token.shared();
    });
    others.push_back(grant);
}

void Tally::forget(const SimProcess& process) {
    for (auto& [resource, grants] : grants_)
        std::erase_if(grants, [&](const Grant& each) { return each.process == &process; });
}

bool Tally::is_on_servers(const std::string& resource, std::string_view token) const {
    const std::string key = plan_.dapr ? plan_.key(resource) : resource;
    const auto has_it = [&](const auto& server) {
        const std::string* const value = server->redis().value(key, server->wall());
        return value != nullptr && !server->redis().state.readonly &&
               value->find(token) != std::string::npos;
    };
    return std::ranges::count_if(servers_, has_it) > static_cast<int>(plan_.voters() / 2);
}

}  // namespace quorumlock::sim
