#include "tests/sim/simulation/relay.h"

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/simulation/drill.h"
#include "tests/sim/simulation/fault_driver.h"
#include "tests/support/custody.h"

namespace quorumlock::sim {

namespace {

class Relay final : private FaultEvents {
  public:
    Relay(std::uint64_t seed, bool telling)
        : plan_(draw_plan(seed)),
          drill_(plan_, telling),
          faults_(Scene{stage_.world, plan_, stage_.network, stage_.names, stage_.servers,
                        stage_.processes},
                  *this) {}

    Outcome run() {
        stage_.cover = &cover_;
        stage_.labels = &labels_;
        for (const auto& service : stage_.services) service->open();
        pass(kSecond);
        if (luck_.chance(1, 3)) cancel_one_receiver();
        if (luck_.chance(2, 3)) interrupt_one_adoption();
        for (int i = 0; i < kGrants; ++i) {
            stage_.at(kFaultsFrom + luck_.between(0, plan_.busy), [this] { acquire(); });
        }
        stage_.run_until(kFaultsFrom + plan_.busy, &drill_.verdict);
        faults_.cease();
        pass(5 * kSecond);
        over_ = true;
        custody_.release_all();
        return drill_.finish();
    }

  private:
    using Locks = std::vector<Lock>;
    using Holding = testing::Custody::Holding;
    static constexpr int kProcesses = 4;
    static constexpr int kGrants = 30;
    static constexpr Time kMaxTtl = 10 * kSecond;
    static constexpr Time kFaultsFrom = 25 * kSecond;

    static Plan draw_plan(std::uint64_t seed) {
        Random random(seed, Luck::drill, 3);
        Plan plan = Drill::draw_plan(seed, random.pick(std::array{1, 3, 3, 3, 4, 5}), kProcesses);
        plan.guard = random.chance(1, 3) ? RestartGuard::strict : RestartGuard::automatic;
        for (ProcessPlan& process : plan.processes) {
            process.options.max_ttl = Nanos(kMaxTtl);
            process.options.restart_guard = plan.guard;
            if (random.chance(1, 2)) process.options.label = "worker";
        }
        plan.busy = 25 * kSecond;
        draw_faults(plan, random);
        std::erase_if(plan.faults, [](const Fault& fault) {
            return fault.kind == FaultKind::wall_back || fault.kind == FaultKind::password_changed;
        });
        for (Fault& fault : plan.faults) fault.start += kFaultsFrom;
        return plan;
    }

    Time now() const { return drill_.now(); }
    void pass(Time time) { stage_.run_until(now() + time, &drill_.verdict); }
    SimService& service(int process) { return *stage_.services[static_cast<std::size_t>(process)]; }
    int any_process() { return luck_.number(0, kProcesses - 1); }
    testing::LockKind any_kind() {
        return static_cast<testing::LockKind>(luck_.below(testing::kLockKinds));
    }
    /// Only `strict` refuses to hand over a lock that is longer than max_ttl.
    Nanos any_ttl() {
        const Time most = plan_.guard == RestartGuard::strict ? kMaxTtl : 2 * kMaxTtl;
        return Nanos(luck_.scaled(400 * kMilli, most));
    }

    void note(int process, const std::string& what) {
        stage_.trace.note(now(), Mark::call, static_cast<std::uint64_t>(process),
                          std::string_view(what),
                          [&] { return "RELAY process " + std::to_string(process) + " " + what; });
        if (!custody_.violation().empty()) drill_.verdict.report("custody", custody_.violation());
    }

    /// Calls `next` with the locks, if the process gets them.
    template <class F>
    void await(int process, Operation<Locks> operation, F next) {
        operation.then([this, process, next](Result<Locks> locks) {
            const std::string what = locks ? "holds " + std::string(locks->front().token())
                                           : "fails: " + locks.error().message();
            if (over_) return;
            if (locks) next(*std::move(locks));
            note(process, what);
        });
    }

    /// The next reply to this process gets lost, or all replies for a second.
    void lose_replies(int process) {
        note(process, "loses replies");
        if (luck_.chance(1, 2)) {
            for (const auto& link : stage_.network.links()) {
                if (link->has_client() && link->process().index() == process)
                    link->cut_reply = true;
            }
            return;
        }
        for (const auto& server : stage_.servers) {
            Path& path = stage_.network.path(process, server->index());
            ++path.blocked[1];
            stage_.at(now() + kSecond, [&path] { --path.blocked[1]; });
        }
    }

    void check_labels(const Locks& locks, const LockLabel& label) {
        for (const Lock& lock : locks) labels_.granted(lock, label);
    }

    std::optional<std::string> send(Holding holding) {
        for (const Lock& lock : *holding) labels_.handed_over(lock);
        return custody_.send(holding);
    }

    void adopt_at(int process, const std::string& text, AdoptOptions options, bool works) {
        note(process, "gets " + text);
        options.label = labels_.draw();
        await(process, adopt_all(service(process).locks(), text, options),
              [this, process, text, options, works](Locks locks) {
                  check_labels(locks, options.label);
                  last_ = custody_.adopted(text, std::move(locks));
                  if (works) work(process, *last_);
              });
    }

    // ---- without faults, a sender's token must reach the last receiver ----

    void demand(Operation<void> operation, bool success, const char* complaint) {
        operation.then([this, success, complaint](const Result<void>& result) {
            if (result.has_value() != success) drill_.verdict.report("progress", complaint);
        });
        pass(300 * kMilli);
    }

    void cancel_one_receiver() {
        LockService& sender = service(0).locks();
        const auto kind = any_kind();
        const auto keep = [this](Locks locks) { last_ = custody_.acquired(std::move(locks)); };
        std::optional<Holding> other;  // Two readers share a set.
        for (int left = kind == testing::LockKind::reader ? 2 : 1; left > 0; --left) {
            other = last_;
            await(0, testing::acquire_kind(sender, kind, {.ttl = Nanos(kMaxTtl)}), keep);
            pass(300 * kMilli);
        }
        if (last_ == other) return drill_.verdict.report("progress", "the sender gets no lock");
        const std::string name((*last_)->front().resource()), token((*last_)->front().token());
        for (int process = luck_.number(1, 2); process > 0; --process) {
            const auto text = send(*std::exchange(last_, {}));
            if (text) adopt_at(process, *text, {.ttl = Nanos(2 * kSecond)}, false);
            pass(500 * kMilli);
            if (!last_) return drill_.verdict.report("progress", "nobody can adopt the text");
        }
        demand(sender.release(name, token), false, "the sender releases the receiver's lock");
        demand(sender.extend(name, token, Nanos(kSecond)), true, "the sender cannot extend");
        custody_.cancel(token);
        demand(sender.break_lock(name, token, "sender"), true, "the sender cannot cancel");
        pass(kSecond);
        if ((*last_)->front().held())
            drill_.verdict.report("progress", "a receiver survives a break");
        custody_.release(*std::exchange(last_, {}));
        if (other) custody_.release(*other);
        pass(300 * kMilli);
    }

    // ---- with one fault, progress is demanded ----

    /// If the first receiver fails, one of the racing later ones must succeed. When that one stops
    /// renewing, the lock must be free after its own TTL.
    void interrupt_one_adoption() {
        const auto kind = any_kind();
        await(0, testing::acquire_kind(service(0).locks(), kind, {.ttl = Nanos(kMaxTtl)}),
              [this](Locks locks) { text_ = send(custody_.acquired(std::move(locks))); });
        pass(300 * kMilli);
        if (!text_) return drill_.verdict.report("progress", "the sender gets no lock");
        adopt_at(1, *text_, {.ttl = Nanos(kMaxTtl)}, false);
        pass(luck_.scaled(200 * kMicro, 50 * kMilli));
        lose_replies(1);
        pass(5 * kSecond);
        if (last_) text_ = send(*last_);
        last_.reset();
        for (int process = 1; text_ && process < kProcesses; ++process) {
            adopt_at(process, *text_, {.ttl = Nanos(kSecond)}, false);
        }
        pass(1'500 * kMilli);
        if (!last_) return drill_.verdict.report("progress", "nobody can adopt the text");
        const std::string name((*last_)->front().resource());
        (void)send(*last_);
        pass(1'100 * kMilli);
        service(0)
            .locks()
            .acquire(name, {.ttl = Nanos(kSecond), .renew = false})
            .then([this](Result<Lock> lock) {
                if (!lock) drill_.verdict.report("progress", "a lock outlives its receiver's TTL");
            });
    }

    // ---- under all faults, safety is demanded ----

    void acquire() {
        const int process = any_process();
        if (service(process).process().dead()) return;
        const AcquireOptions options{.ttl = any_ttl(),
                                     .wait = Nanos(luck_.between(0, 2) * kSecond),
                                     .renew = false,
                                     .label = labels_.draw()};
        await(process, testing::acquire_kind(service(process).locks(), any_kind(), options),
              [this, process, options](Locks locks) {
                  check_labels(locks, options.label);
                  work(process, custody_.acquired(std::move(locks)));
              });
    }

    void check_cover(int process, const Locks& locks) {
        for (const Lock& lock : locks) {
            if (!custody_.holds(lock)) continue;
            const std::int64_t end = lock.validity_end().time_since_epoch().count();
            cover_.demand(drill_.verdict, lock.resource(),
                          service(process).process().clock().when(end));
        }
    }

    /// A holder that has lost its lock cleans up late, like any other.
    void work(int process, Holding holding) {
        check_cover(process, *holding);
        const Time pause = luck_.scaled(kSecond, 3 * kSecond);
        if (luck_.chance(1, 6)) service(process).process().pause(now() + pause);
        const Time end = now() + luck_.scaled(100 * kMicro, 3 * kSecond);
        stage_.at(end, [this, process, holding] {
            if (service(process).process().dead()) return;
            check_cover(process, *holding);
            const bool has_readers = holding->front().resource() == "orders:shared";
            if (luck_.chance(1, has_readers ? 2 : 8)) return downgrade(process, holding);
            if (luck_.chance(1, 3)) return custody_.release(holding);
            if (luck_.chance(1, 4)) use_token_later(process, holding->front());
            if (const auto text = send(holding)) enqueue(*text);
        });
    }

    /// By then the lock may be on its way, adopted, or another holder's.
    void use_token_later(int process, const Lock& lock) {
        const std::string name(lock.resource()), token(lock.token());
        const Time when = now() + luck_.scaled(kMilli, 6 * kSecond);
        stage_.at(when, [this, process, name, token] {
            if (over_ || service(process).process().dead()) return;
            LockService& locks = service(process).locks();
            const auto ignore = [](const Result<void>& result) { (void)result.has_value(); };
            if (luck_.chance(1, 3)) return locks.extend(name, token, Nanos(kSecond)).then(ignore);
            custody_.cancel(token);
            note(process, "cancels " + token);
            locks.break_lock(name, token, "sender").then(ignore);
        });
    }

    void downgrade(int process, Holding holding) {
        Lock& lock = holding->front();
        note(process, "downgrades " + std::string(lock.token()));
        if (luck_.chance(1, 4)) lose_replies(process);
        if (luck_.chance(1, 10)) {
            (void)lock.downgrade();
            return custody_.release(holding);
        }
        custody_.downgrade(holding).then([this, process, holding](const Result<void>& done) {
            const std::string what = done ? "reads" : "fails: " + done.error().message();
            if (over_) return;
            custody_.downgraded(holding, done.has_value());
            note(process, what);
            work(process, holding);
        });
    }

    void enqueue(const std::string& text) {
        Time when = now() + luck_.scaled(100 * kMicro, 500 * kMilli);
        for (int left = luck_.number(2, 3); left > 0; --left) {
            stage_.at(when, [this, text] { deliver(text); });
            if (luck_.chance(2, 3)) when += luck_.between(0, 2 * kSecond);
        }
    }

    void deliver(const std::string& text) {
        const int process = any_process();
        if (service(process).process().dead()) return;
        // With a short TTL, a receiver's claim can lapse while the sender's TTL would still run.
        const Nanos ttl = luck_.chance(1, 2) ? Nanos(400 * kMilli) : any_ttl();
        adopt_at(process, text, {.ttl = ttl, .renew = luck_.chance(3, 4)}, true);
        if (!luck_.chance(1, 8)) return;
        stage_.at(now() + luck_.scaled(200 * kMicro, 50 * kMilli),
                  [this, process] { lose_replies(process); });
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
    Labels labels_{plan_.seed, drill_.verdict};
    testing::Custody custody_;
    std::optional<std::string> text_;
    std::optional<Holding> last_;  ///< Of the last adoption.
    bool over_ = false;
};

}  // namespace

Outcome run_relay(std::uint64_t seed, bool telling) { return Relay(seed, telling).run(); }

}  // namespace quorumlock::sim
