#include "tests/sim/simulation/shifts.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/simulation/drill.h"
#include "tests/sim/simulation/fault_driver.h"
#include "tests/support/custody.h"

namespace quorumlock::sim {

namespace {

class Shifts final : private FaultEvents {
  public:
    Shifts(std::uint64_t seed, bool telling)
        : plan_(draw_plan(seed)),
          drill_(plan_, telling),
          faults_(Scene{stage_.world, plan_, stage_.network, stage_.names, stage_.servers,
                        stage_.processes},
                  *this) {}

    Outcome run() {
        stage_.cover = &cover_;
        for (const auto& service : stage_.services) service->open();
        pass(kSecond);
        keep_without_faults();
        keep_through_an_outage();
        if (plan_.nodes.size() == 3 && plan_.faults.empty()) {
            keep_through_restarts();
            return finish();
        }
        for (int i = 0; i < kShifts; ++i)
            stage_.at(kFaultsFrom + luck_.between(0, plan_.busy), [this] { begin_any_shift(); });
        stage_.run_until(kFaultsFrom + plan_.busy, &drill_.verdict);
        faults_.cease();
        pass(5 * kSecond);
        expire_in_an_outage();
        return finish();
    }

  private:
    using Locks = std::vector<Lock>;
    using Holding = testing::Custody::Holding;
    using Use = std::pair<std::string, bool>;  ///< A name, and whether it is a reader's.
    static constexpr int kProcesses = 5;
    static constexpr int kShifts = 40;
    static constexpr Time kMaxTtl = 10 * kSecond;
    static constexpr Time kShortMaxTtl = kSecond;  ///< Of the last process, which takes no shifts.
    static constexpr Time kFaultsFrom = 50 * kSecond;

    /// It has no fault that could excuse a second holder.
    static Plan draw_plan(std::uint64_t seed) {
        Random random(seed, Luck::drill, 8);
        Plan plan = Drill::draw_plan(seed, random.pick(std::array{1, 3, 3, 4, 5}), kProcesses);
        plan.guard = random.chance(1, 3) ? RestartGuard::strict : RestartGuard::automatic;
        for (ProcessPlan& process : plan.processes) {
            process.options.max_ttl = Nanos(kMaxTtl);
            process.options.restart_guard = plan.guard;
        }
        plan.processes.back().options.max_ttl = Nanos(kShortMaxTtl);
        plan.busy = 25 * kSecond;
        draw_faults(plan, random);
        std::erase_if(plan.faults, [](const Fault& fault) {
            return fault.kind == FaultKind::wall_back || fault.kind == FaultKind::password_changed;
        });
        if (plan.nodes.size() == 3 && random.chance(1, 2)) plan.faults.clear();  // It has restarts.
        for (Fault& fault : plan.faults) fault.start += kFaultsFrom;
        return plan;
    }

    Outcome finish() {
        over_ = true;
        custody_.release_all();
        return drill_.finish();
    }

    Time now() const { return drill_.now(); }
    void pass(Time time) { stage_.run_until(now() + time, &drill_.verdict); }
    SimService& service(int process) { return *stage_.services[static_cast<std::size_t>(process)]; }
    testing::LockKind any_kind() {
        return static_cast<testing::LockKind>(luck_.below(testing::kLockKinds));
    }
    static bool reads(const Lock& lock) { return Token::parse(lock.token())->shared(); }

    void note(int process, const std::string& what) {
        stage_.trace.note(now(), Mark::call, static_cast<std::uint64_t>(process),
                          std::string_view(what),
                          [&] { return "SHIFT process " + std::to_string(process) + " " + what; });
        if (!custody_.violation().empty()) drill_.verdict.report("custody", custody_.violation());
    }

    /// The lock must be taken until the delay is over, and free afterwards, whatever its TTL.
    void keep_without_faults() {
        const AcquireOptions options{.ttl = Nanos(luck_.chance(1, 2) ? kSecond : kMaxTtl),
                                     .renew = false};
        begin_shift(0, testing::LockKind::names, options, 100 * kMilli, 2 * kSecond);
        pass(1'800 * kMilli);
        begin_shift(1, testing::LockKind::plain, options, 0, 0);
        pass(800 * kMilli);
        begin_shift(2, testing::LockKind::names, options, 0, 0);
        pass(kSecond);
        if (grants_ != 2) drill_.verdict.report("progress", "a lock is not free after its delay");
    }

    /// The servers are down or frozen when a long lock is given up. The program may exit at once.
    void keep_through_an_outage() {
        const testing::LockKind kind = any_kind();
        const Time delay = luck_.scaled(100 * kMilli, 3 * kSecond);
        const bool exits = luck_.chance(1, 3), frozen = luck_.chance(1, 2);
        const Time outage = luck_.between(100 * kMilli, exits ? 400 * kMilli : 3 * kSecond);
        begin_shift(0, kind, {.ttl = std::chrono::hours(1)}, 200 * kMilli, delay);
        pass(190 * kMilli);
        drill_.announce("an outage of all servers");
        for (const auto& server : stage_.servers) frozen ? server->freeze() : server->crash(false);
        pass(20 * kMilli);
        if (exits) service(0).close().then([this](const Result<void>&) { service(0).abandon(); });
        pass(outage);
        for (const auto& server : stage_.servers)
            frozen ? server->thaw() : server->start_again(true);
        pass(delay + 7 * kSecond);  // The longest pause between two attempts to connect is 6.25 s.
        // Rule R6: closing does not wait for a minority.
        const std::ptrdiff_t may_stay = exits ? (std::ssize(plan_.nodes) - 1) / 2 : 0;
        for (const std::string& name : kept_names_) {
            const auto has_it = [&](const auto& server) {
                return server->redis().value(name, server->wall()) != nullptr;
            };
            if (std::ranges::count_if(stage_.servers, has_it) > may_stay)
                drill_.verdict.report("progress", name + " outlasts its delay and the outage");
        }
        if (exits) service(0).open();
        pass(30 * kSecond);  // The quarantines end, and the record of these locks expires.
    }

    /// The lock expires before any server can keep it, so the repeated call must not succeed.
    void expire_in_an_outage() {
        pass(2 * kMaxTtl);
        const AcquireOptions options{.ttl = Nanos(4 * kSecond), .renew = false};
        begin_shift(0, testing::LockKind::plain, options, 3'500 * kMilli, kMaxTtl);
        pass(3'400 * kMilli);
        for (const bool is_busy : {true, false}) {
            for (const auto& server : stage_.servers) server->redis().state.busy = is_busy;
            pass(kSecond);
        }
        begin_shift(1, testing::LockKind::plain, options, 0, 0);
        pass(kSecond);
    }

    /// Rule G4: two servers lose a lock that is kept for longer than any TTL so far.
    void keep_through_restarts() {
        begin_shift(0, testing::LockKind::plain, {.ttl = Nanos(kShortMaxTtl)}, 0, kMaxTtl);
        pass(2 * kSecond);
        for (int i = 0; i < 2; ++i) {
            drill_.announce("node " + std::to_string(i) + " restarts");
            drill_.server(i).crash(false);
            drill_.server(i).start_again(false);
        }
        const int before = grants_;
        begin_shift(kProcesses - 1, testing::LockKind::plain,
                    {.ttl = Nanos(kShortMaxTtl), .wait = std::chrono::minutes(1)}, 0, 0);
        pass(kMinute);
        if (grants_ == before) drill_.verdict.report("progress", "the quarantine does not end");
    }

    void begin_any_shift() {
        const int process = luck_.number(0, kProcesses - 2);
        const AcquireOptions options{.ttl = Nanos(luck_.scaled(400 * kMilli, 2 * kMaxTtl)),
                                     .wait = Nanos(luck_.between(0, 2) * kSecond),
                                     .renew = luck_.chance(1, 2)};
        const Time work = luck_.scaled(100 * kMicro, 2 * kSecond);
        const Time delay = luck_.scaled(20 * kMilli, kMaxTtl);
        begin_shift(process, any_kind(), options, work, delay);
    }

    void begin_shift(int process, testing::LockKind kind, const AcquireOptions& options, Time work,
                     Time delay) {
        if (service(process).process().dead()) return;
        testing::acquire_kind(service(process).locks(), kind, options)
            .then([this, process, work, delay](Result<Locks> locks) {
                if (!locks || over_) return;
                ++grants_;
                for (const Lock& lock : *locks) check_not_kept(lock);
                const Holding holding = custody_.acquired(*std::move(locks));
                note(process, "holds " + std::string(holding->front().token()));
                stage_.at(now() + work, [=, this] { end_shift(process, holding, delay); });
            });
    }

    /// The handle is dropped at once, as if the program exits.
    void end_shift(int process, Holding holding, Time delay) {
        if (service(process).process().dead()) return;
        // A server's clock may be fast, and counts whole milliseconds.
        const Time until = now() + delay / 50 * 49 - 2 * kMilli;
        for (Lock& lock : *holding) {
            note(process, "keeps " + std::string(lock.token()));
            kept_names_.emplace(lock.resource());
            const Use use{std::string(lock.resource()), reads(lock)};
            lock.release_after(Nanos(delay)).then([this, use, until](const Result<void>& kept) {
                if (!kept || over_) return;
                kept_until_[use] = std::max(kept_until_[use], until);
                cover_.demand(drill_.verdict, use.first, until);
                stage_.at(std::max(now(), until - kMilli),
                          [=, this] { cover_.demand(drill_.verdict, use.first, until); });
            });
        }
        custody_.release(holding);
    }

    void check_not_kept(const Lock& lock) {
        const std::string name(lock.resource());
        const Time by_writer = kept_until_[{name, false}];
        const Time by_readers = reads(lock) ? 0 : kept_until_[{name, true}];
        if (lock.held() && now() < std::max(by_writer, by_readers))
            drill_.verdict.report("custody", name + " is granted while it is kept");
    }

    void on_fault(const Fault& /*fault*/) override {}
    void on_fault_over(const Fault& /*fault*/) override {}
    void on_process_clock(int /*process*/) override {}
    void on_death(int /*process*/) override {}
    void on_new_password(int /*server*/, bool /*changed*/) override {}

    const Plan plan_;
    Drill drill_;
    Stage& stage_ = drill_.stage;
    Random& luck_ = drill_.luck;
    FaultDriver faults_;
    Cover cover_{stage_.world, plan_, stage_.servers};
    testing::Custody custody_;
    std::map<Use, Time> kept_until_;
    std::set<std::string> kept_names_;
    int grants_ = 0;
    bool over_ = false;
};

}  // namespace

Outcome run_shifts(std::uint64_t seed, bool telling) { return Shifts(seed, telling).run(); }

}  // namespace quorumlock::sim
