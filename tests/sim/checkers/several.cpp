#include "tests/sim/checkers/several.h"

#include <algorithm>

namespace quorumlock::sim {

bool Several::judged() const noexcept {
    const auto forgets = [](const Fault& fault) {
        return fault.kind == FaultKind::crash_lose || fault.kind == FaultKind::restart_storm ||
               fault.kind == FaultKind::readonly;
    };
    return plan_.strict && std::none_of(plan_.faults.begin(), plan_.faults.end(), forgets);
}

void Several::took_place(Belief* belief) {
    if (belief == nullptr || belief->over) return;
    std::erase_if(places_, [](const Belief* place) { return place->over; });
    places_.push_back(belief);
    const auto holds = [&](const Belief* place) { return place->until > belief->begin; };
    const auto count = std::count_if(places_.begin(), places_.end(), holds);
    if (count <= kPlaces || !judged()) return;
    verdict_.report("places", std::to_string(count) + " clients hold a semaphore of " +
                                  std::to_string(kPlaces) + " places");
}

Reign* Several::elected(const SimProcess& process, std::uint64_t term) {
    const auto before = [term](const Reign& reign) { return reign.term >= term; };
    if (judged() && !fences_.excuses(term) && std::any_of(reigns_.begin(), reigns_.end(), before)) {
        verdict_.report("leaders", process.name() + " was elected for term " +
                                       std::to_string(term) + ", and there was a later one");
    }
    return &reigns_.emplace_back(Reign{process.index(), term, process.time(), process.time()});
}

void Several::leads(Reign& reign, Time at) {
    reign.seen = std::max(reign.seen, at);
    if (!judged()) return;
    for (const Reign& other : reigns_) {
        if (&other == &reign || other.from <= reign.from || other.from >= at) continue;
        verdict_.report("leaders", "process " + std::to_string(reign.process) + " leads, and so " +
                                       "does process " + std::to_string(other.process));
    }
}

}  // namespace quorumlock::sim
