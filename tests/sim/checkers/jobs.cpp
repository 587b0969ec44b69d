#include "tests/sim/checkers/jobs.h"

#include <algorithm>
#include <cstdint>
#include <sstream>

namespace quorumlock::sim {

namespace {

/// By how much right clocks may disagree about a run of this age: their speeds differ by up to 5 %,
/// and reading one takes time.
Time dating_error(Time age) { return age / 16 + 200 * kMilli; }

}  // namespace

void Jobs::invoked(const Call& call) {
    call_ = call;
    replied_.clear();
    for (auto& [number, cover] : covers_[call.key]) cover.with_record = cover.behind = {};
}

void Jobs::read(SimServer& server, std::string_view record, Time now) {
    replied_.insert(server.index());
    const std::string* const value = server.redis().value(record, server.wall());
    if (value == nullptr) return;
    if (!call_.key.empty() && record.find(":key=") == record.npos) return;
    std::istringstream fields(*value);
    std::string format, number, id, outcome;
    std::int64_t expiry_ms = 0, life_ms = 0;
    int exit_code = 0;
    fields >> expiry_ms >> format >> number >> id >> outcome >> exit_code >> life_ms;
    if (!fields || format != "run1" || !covers_[call_.key].contains(exit_code)) return;
    Cover& cover = covers_[call_.key][exit_code];
    for (int skipped = 0; skipped < 4; ++skipped) fields >> outcome;
    fields >> cover.started_ms;
    cover.with_record.insert(server.index());
    const Time age = now - cover.invoked;
    const Time shown_age = server.wall() * kMicro - (expiry_ms - life_ms) * kMilli;
    const Time error = dating_error(age) + dating_error(now - call_.invoked);
    const bool covers = call_.invoked + shown_age - age < cover.end + error;
    if (covers && shown_age < age - dating_error(age)) cover.behind.insert(server.index());
}

void Jobs::decided(bool runs, Time now) {
    if (replied_.size() < quorum_) report("is decided although only a minority has replied");
    if (call_.again || covers_[call_.key].empty()) {
        if (!runs) report("is skipped although no run can cover it");
        return;
    }
    const Cover& cover = covers_[call_.key].rbegin()->second;
    // The error counts twice: for the run, and for the caller.
    const Time error = dating_error(now - cover.invoked) + dating_error(now - call_.invoked);
    if (runs && call_.invoked < cover.end - error) report("runs although the last run covers it");
    if (!runs && call_.invoked > cover.end + error && !wrong_clock_decides())
        report("is skipped although the last run no longer covers it");
}

void Jobs::counted(Time now) {
    const Time end = call_.key.empty() ? call_.invoked + call_.period * 5 / 6 : now + call_.period;
    covers_[call_.key][call_.number] = {call_.invoked, end};
}

bool Jobs::wrong_clock_decides() const {
    const auto& covers = covers_.at(call_.key);
    const Cover& last = covers.rbegin()->second;
    if (2 * last.behind.size() > last.with_record.size()) return true;
    const bool majority_replaces = !call_.key.empty() && last.with_record.size() >= quorum_;
    return odd_clocks_ && std::ranges::any_of(covers, [&](const auto& each) {
               const Cover& cover = each.second;
               const bool replaced = majority_replaces || cover.started_ms <= last.started_ms;
               if (cover.behind.empty() || (replaced && &cover != &last)) return false;
               return 2 * cover.behind.size() >= cover.with_record.size();
           });
}

void Jobs::report(const char* what) {
    verdict_.report("jobs", "call " + std::to_string(call_.number) + " " + what);
}

}  // namespace quorumlock::sim
