#include "tests/sim/checkers/deadlines.h"

#include <algorithm>

namespace quorumlock::sim {

namespace {

/// Times are rounded to nanoseconds when they are converted between clocks, and steps of the same
/// instant happen one after the other.
constexpr Time kRounding = 10 * kMicro;
/// 2 s, by a clock that may be slow.
constexpr Time kRecheck = 2'700 * kMilli;

}  // namespace

Watch* Deadlines::begin(SimProcess& process, const char* what, Nanos bound) {
    ++operations_;
    watches_.push_back(
        {&process, what, process.reading() + bound.count() + kRounding, process.stolen(), true});
    return &watches_.back();
}

void Deadlines::cut(Watch& watch, Nanos bound) {
    if (!watch.open) return;
    const std::int64_t due = watch.process->reading() + bound.count() + kRounding;
    if (due >= watch.due) return;
    watch.may_recheck_from.reset();
    watch.due = due;
    watch.stolen = watch.process->stolen();
}

void Deadlines::cut_all(SimProcess& process, Nanos bound, bool spares_locks) {
    for (Watch& watch : watches_) {
        if (watch.process == &process && !(spares_locks && watch.has_lock))
            cut(watch, bound + watch.lingers);
    }
}

void Deadlines::end(Watch& watch) {
    if (!watch.open) return;
    watch.open = false;
    // The process's clock may be the faster one, by less than a quarter: see most_ppm().
    Time stolen = watch.process->stolen() - watch.stolen;
    if (const Time resumed = watch.process->asleep_until(); watch.may_recheck_from && resumed > 0)
        stolen += std::max<Time>(resumed + kRecheck - *watch.may_recheck_from, 0);
    const std::int64_t allowed = stolen + stolen / 4;
    const std::int64_t late = watch.process->reading() - watch.due - allowed;
    if (late > 0) verdict_.report("deadlines", late_by(watch, late));
}

std::string Deadlines::late_by(const Watch& watch, std::int64_t late) const {
    return std::string(watch.what) + " in " + watch.process->name() + " ended " + text_of(late) +
           " after its bound";
}

void Deadlines::forget(SimProcess& process) {
    for (Watch& watch : watches_) {
        if (watch.process == &process) watch.open = false;
    }
}

void Deadlines::finish() {
    for (const Watch& watch : watches_) {
        if (!watch.open) continue;
        return verdict_.report(
            "deadlines", std::string(watch.what) + " in " + watch.process->name() + " never ended");
    }
}

}  // namespace quorumlock::sim
