#include "tests/sim/checkers/fences.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "lib/nodes/redis/redis_commands.h"

namespace quorumlock::sim {

namespace {

std::string counter_at(int node, int resource, std::int64_t number) {
    return "server " + std::to_string(node) + " has the counter of r" + std::to_string(resource) +
           " at " + std::to_string(number);
}

}  // namespace

Fences::Fences(const Ledger& ledger, Verdict& verdict)
    : plan_(ledger.plan()), verdict_(verdict), granted_(ledger.plan().resources.size()) {
    const Plan& plan = ledger.plan();
    std::vector<std::string> names = plan.resources;
    names.insert(names.end(), {kSharedName, kLead});
    for (std::size_t i = 0; i < names.size(); ++i) {
        keys_.emplace(plan.prefix + nodes::counter_key(plan.prefix + names[i]),
                      static_cast<int>(i));
    }
    for (const Fault& fault : plan.faults) {
        if (fault.kind == FaultKind::client_wall) client_shift_ += std::abs(fault.start - kSecond);
    }
}

void Fences::read(const std::vector<std::string_view>& words) noexcept {
    in_plain_set_ = words[0] == "SET";
    in_restore_ = words.size() > 1 && words[1] == nodes::kRestoreCounterScript;
}

std::uint64_t Fences::highest(int resource) const noexcept {
    const auto& numbers = granted_[static_cast<std::size_t>(resource)];
    return numbers.empty() ? 0 : numbers.rbegin()->first;
}

void Fences::granted(const SimProcess& process, const Lock& lock, int resource,
                     std::uint64_t floor) {
    const std::uint64_t fence = lock.fence();
    if (fence == 0) return;
    const std::string who =
        process.name() + " with token " + std::string(lock.token().substr(0, 6));
    auto& numbers = granted_[static_cast<std::size_t>(resource)];
    const auto [found, fresh] = numbers.emplace(fence, lock.token().substr(0, 6));
    for (auto& [where, counter] : counters_) check_start(counter, where.first, where.second);
    check_reached(lock);
    if (excuses(fence)) return;
    if (!fresh) {
        verdict_.report("fences", who + " was granted the number " + std::to_string(fence) +
                                      ", as was token " + found->second);
    } else if (fence <= floor) {
        verdict_.report("fences", who + " was granted the number " + std::to_string(fence) +
                                      ", but had asked when " + std::to_string(floor) +
                                      " was granted already");
    }
}

void Fences::check_reached(const Lock& lock) const {
    const std::string name = plan_.prefix + std::string(lock.resource());
    const int resource = keys_.at(plan_.prefix + nodes::counter_key(name));
    const auto reached = std::ranges::count_if(counters_, [&](const auto& each) {
        return each.first.second == resource &&
               std::cmp_greater_equal(std::max(each.second.most, each.second.value), lock.fence());
    });
    if (reached >= plan_.quorum()) return;
    verdict_.report("fences", "token " + std::string(lock.token().substr(0, 6)) +
                                  " was granted the number " + std::to_string(lock.fence()) +
                                  ", which only " + std::to_string(reached) +
                                  " servers have reached");
}

void Fences::key_set(SimServer& server, std::string_view key, std::string_view value,
                     WallMicros expires) {
    const auto found = keys_.find(key);
    if (found == keys_.end() || expires <= server.wall()) return;
    const int resource = found->second;
    std::int64_t number = 0;
    std::from_chars(value.data(), value.data() + value.size(), number);
    Counter& counter = counters_[{server.index(), resource}];
    // Rule G7: a counter that its holder puts back is like one from a snapshot.
    if (in_restore_ && !counter.there) return key_loaded(server, key, value);
    note_number(server, counter, number);
    const bool replaces_first =
        counter.created_at == server.wall() && (counter.value == 1 || number == server.wall());
    if (!counter.there || replaces_first) {
        counter.there = true;
        counter.created_at = server.wall();
        counter.by_plain_set = in_plain_set_;
        counter.value = number;
        return;
    }
    check_start(counter, server.index(), resource);
    if (number < counter.value) {
        verdict_.report("fences", counter_at(server.index(), resource, number) + ", down from " +
                                      std::to_string(counter.value));
    }
    counter.value = number;
    counter.most = std::max(counter.most, number);
}

void Fences::note_number(SimServer& server, Counter& counter, std::int64_t number) {
    // Rule F9: a plain SET may start a counter below the clock.
    counter.least_since = std::min(counter.least_since, in_plain_set_ ? number : server.wall());
    if (number > counter.lost) return;
    const Time now = server.clock().when(server.wall() * kMicro);
    const Time off = std::abs((server.wall() - kWallStart) * kMicro - now) + client_shift_;
    if (number >= counter.least_since || off > 9 * kSecond) {
        excused_.insert(static_cast<std::uint64_t>(number));
    }
}

void Fences::check_start(Counter& counter, int node, int resource) {
    if (!counter.created_at) return;
    const bool below_expired =
        counter.value <= counter.expired && *counter.created_at >= counter.expired_at;
    if (counter.value < *counter.created_at && (!counter.by_plain_set || below_expired)) {
        verdict_.report("fences", counter_at(node, resource, counter.value) +
                                      ", but a counter never starts below its clock, " +
                                      std::to_string(*counter.created_at));
    }
    counter.most = std::max(counter.most, counter.value);
    counter.created_at.reset();
}

void Fences::key_loaded(SimServer& server, std::string_view key, std::string_view value) {
    const auto found = keys_.find(key);
    if (found == keys_.end()) return;
    Counter& counter = counters_[{server.index(), found->second}];
    check_start(counter, server.index(), found->second);
    counter.there = true;
    std::from_chars(value.data(), value.data() + value.size(), counter.value);
    counter.lost = counter.most;
    counter.least_since = server.wall();
}

void Fences::key_gone(SimServer& server, std::string_view key, bool expired) {
    const auto found = keys_.find(key);
    if (found == keys_.end()) return;
    Counter& counter = counters_[{server.index(), found->second}];
    if (counter.created_at == server.wall()) counter.created_at.reset();
    check_start(counter, server.index(), found->second);
    if (expired && counter.there && counter.value >= server.wall()) {
        verdict_.report("fences", counter_at(server.index(), found->second, counter.value) +
                                      ", and it expires before its clock has passed that");
    }
    if (expired && counter.there) {
        counter.expired = counter.value;
        counter.expired_at = server.wall();
    }
    counter.there = false;
    counter.lost = counter.most;
    counter.least_since = server.wall();
}

}  // namespace quorumlock::sim
