#include "tests/sim/simulation/crowd.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <deque>
#include <map>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/service/line_key.h"
#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class Crowd {
  public:
    Crowd(std::uint64_t seed, bool telling) : plan_(draw_plan(seed)), drill_(plan_, telling) {
        detail::make_line_key(line_, "", "r");
        detail::make_slots_line_key(slots_line_, "", "{r}:");
        // While somebody waits, only a roll call removes the line.
        stage_.on_gone = [this](std::string_view key) {
            if (key == slots_line_) line_gone_at_ = now();
        };
    }

    Outcome run() {
        note("slots " + std::to_string(slots_) + ", servers " + std::to_string(plan_.nodes.size()) +
             (polls_ ? " without notifications" : ""));
        for (const auto& service : stage_.services) {
            service->process().wall_shift = luck_.between(-4 * kSecond, 4 * kSecond);
            service->open();
            const int slots = slots_ + (raised_ && luck_.chance(1, 2) ? luck_.number(1, 2) : 0);
            for (int n = luck_.number(1, 2); n > 0; --n) workers_.push_back({&*service, slots});
        }
        pass(kSecond);
        for (Worker& worker : workers_) rest(worker);
        pass(kSecond);
        for (int n = 0; n < 2 && !drill_.verdict.broken(); ++n) {
            disturb();
            pass(1'500 * kMilli);
        }
        check_end();
        return drill_.finish();
    }

  private:
    using Locks = std::vector<Lock>;
    struct Worker {
        SimService* service = nullptr;
        int slots = 0;
        Time called = kNever;  ///< kNever: it does not ask.
        int number = 0;        ///< Of its call. It orders those of the same instant.
        int permits = 1;       ///< 0: a reader.
        bool tries = false;    ///< It asks without a wait.
        Time read_at = 0;      ///< Its last grant as a reader.
        Time away_until = 0;
        /// By permits: when slots were last free for it and for a caller that wants so many.
        std::array<Time, 8> room_at{};
        Locks locks{};
        std::stop_source stop{};
    };
    /// The promised 10 ms, and a few of this network's round trips.
    static constexpr Time kMuchEarlier = 25 * kMilli;
    /// Enough for a roll call, or for a first node that has frozen.
    static constexpr Time kIdle = 170 * kMilli;
    static constexpr Time kReplyLasts = 100 * kMilli + kMuchEarlier;
    static constexpr Time kNoticesRollCall = 200 * kMilli + kMuchEarlier;
    /// The 50 ms for which a minority may have a key, less the time between two looks.
    static constexpr Time kCutsOff = 45 * kMilli;
    static constexpr Time kEntersAgain = 5 * kSecond;
    static constexpr Time kPolled = 400 * kMilli;
    /// Split votes wait 500 ms for a frozen server, once in each process that has not noticed it.
    static constexpr Time kTimeLimits = 3 * 500 * kMilli;
    static constexpr Time kIdleAfterDeaths = 2 * kSecond;
    /// The longest pause between two attempts to connect, and a little more.
    static constexpr Time kAfterOutage = 6 * kSecond;

    static Plan draw_plan(std::uint64_t seed) {
        Random random(seed, Luck::drill, 9);
        const int servers = random.pick(std::array{1, 3, 3, 4, 5});
        Plan plan = Drill::draw_plan(seed, servers, random.number(2, 8));
        const bool polls = random.chance(1, 6);
        const WallMicros skew = random.chance(1, 2) ? 4'000'000 : 1'000;
        for (NodePlan& node : plan.nodes) {
            node.server.wall = kWallStart + random.between(-skew, skew);
            node.base = random.scaled(50 * kMicro, 500 * kMicro);
            node.jitter = node.base / 2;
            node.no_tracking = polls;
        }
        for (ProcessPlan& process : plan.processes) process.longest_lag = 0;
        // A failover of the only server would stop the whole line for the rest of the run.
        for (ProcessPlan& process : plan.processes) {
            if (servers == 1) process.options.restart_guard = RestartGuard::off;
        }
        // All its grants come too late for this process. It must not hold the others up.
        if (random.chance(1, 6)) plan.processes[0].options.min_validity = Nanos(kMinute);
        // A distant server shows its clock after the others have granted the lock.
        if (servers > 1 && random.chance(1, 4)) plan.nodes.back().base = 2 * kMilli;
        return plan;
    }

    Time now() const { return drill_.now(); }
    std::string name_of(const Worker& worker) const { return worker.service->process().name(); }
    bool waits(const Worker& worker) const {
        return worker.called != kNever && !worker.tries && now() >= worker.away_until &&
               worker.service->options().min_validity == Nanos{0};
    }
    void note(const std::string& what) {
        stage_.trace.note(now(), Mark::call, 0, std::string_view(what),
                          [&] { return "CROWD " + what; });
    }

    // ---- the workers ----

    void rest(Worker& worker) {
        const Time pause = luck_.chance(1, 3) ? 0 : luck_.scaled(kMilli, 1'500 * kMilli);
        stage_.at(now() + pause, [this, &worker] { call(worker); });
    }

    void call(Worker& worker) {
        if (over_ || worker.away_until == kNever) return;
        if (now() < worker.away_until) return rest(worker);
        worker.called = now();
        worker.number = ++calls_;
        worker.tries = has_tries_ && luck_.chance(1, 3);
        worker.stop = {};
        worker.permits = has_readers_ ? luck_.number(0, 1) : 1;
        if (slots_ > 0 && luck_.chance(1, 4)) worker.permits = luck_.number(1, worker.slots);
        note(name_of(worker) + (worker.tries ? " tries for " : " calls for ") +
             std::to_string(worker.permits));
        const AcquireOptions options{.wait = Nanos(worker.tries ? 0 : kMinute),
                                     .shared = worker.permits == 0};
        const std::stop_token stop = worker.stop.get_token();
        auto asked = slots_ > 0 ? worker.service->locks().acquire_slots(
                                      "r", worker.slots, worker.permits, options, stop)
                                : worker.service->locks().acquire_all({"r"}, options, stop);
        asked.then([this, &worker](Result<Locks> result) {
            const bool granted = result.has_value();
            if (over_ || worker.away_until == kNever) return;
            if (granted) return hold(worker, *std::move(result));
            if (worker.tries) worker.called = kNever;
            if (result.error().code() != Errc::cancelled && !worker.tries)
                drill_.verdict.report("progress", result.error().to_string());
            rest(worker);
        });
    }

    void hold(Worker& worker, Locks locks) {
        note(name_of(worker) + " holds " + std::string(locks[0].resource()));
        note_room();
        worker.locks = std::move(locks);
        if (worker.called != kNever) check_order(worker);
        worker.called = kNever;
        if (moves_behind_two_sizes(worker)) unrung_until_ = now() + kEntersAgain;
        used_at_ = now();
        if (!worker.tries) served_at_ = now();
        if (worker.permits == 0) worker.read_at = now();
        check_holders();
        const Time work = luck_.scaled(2 * kMilli, 250 * kMilli);
        stage_.at(now() + work, [this, &worker] { release(worker); });
    }

    void release(Worker& worker) {
        if (now() < stalled_until_)
            return stage_.at(stalled_until_, [this, &worker] { release(worker); });
        note(name_of(worker) + " releases");
        worker.locks.clear();
        rest(worker);
    }

    // ---- the checks ----

    /// A process stands in the line with its first waiter, so readers don't see a writer behind
    /// that. Those that were called then believe it for a moment.
    bool stands_as_reader(const Worker& worker) const {
        return std::ranges::any_of(workers_, [&](const Worker& each) {
            if (each.service != worker.service) return false;
            if (each.permits == 0 && !each.tries && each.called <= worker.called) return true;
            return worker.called <= each.read_at && now() < each.read_at + kReplyLasts;
        });
    }

    /// It is a writer, or an earlier writer of its own process holds it up (rule U7).
    bool depends_on_writer(const Worker& worker) const {
        return std::ranges::any_of(workers_, [&](const Worker& each) {
            return each.service == worker.service && each.permits > 0 && !each.tries &&
                   each.called <= worker.called;
        });
    }

    /// Its process has the most slots, and now waits behind both smaller numbers of slots. That
    /// move does not ring the waiters with the middle number.
    bool moves_behind_two_sizes(const Worker& winner) const {
        if (polls_ || winner.tries || winner.slots != slots_ + 2) return false;
        const auto is_behind = [&](const Worker& next, int slots) {
            return std::ranges::any_of(workers_, [&](const Worker& each) {
                return each.slots == slots && may_be_ahead(each, next);
            });
        };
        return std::ranges::any_of(workers_, [&](const Worker& next) {
            return next.service == winner.service && waits(next) && is_behind(next, slots_) &&
                   is_behind(next, slots_ + 1);
        });
    }

    /// The permits that the line keeps for its process.
    int permits_in_line(const Worker& worker) const {
        const Worker* first = &worker;
        for (const Worker& each : workers_) {
            if (each.service == worker.service && waits(each) && each.number < first->number)
                first = &each;
        }
        return std::min(first->permits, worker.permits);
    }

    int free_slots(int from, int to) const {
        int found = to - from;
        for (const Worker& each : workers_) {
            for (const Lock& lock : each.locks)
                found -= lock.slot() >= from && lock.slot() < to ? 1 : 0;
        }
        return found;
    }

    /// Rule U1: the median of the clocks changes with a server, and not for all processes at once.
    Time much_earlier(const Worker& one, const Worker& other) const {
        const bool unsettled = std::min(one.called, other.called) < clocks_settle_at_;
        return kMuchEarlier + (unsettled ? clocks_differ_ : 0);
    }

    bool may_be_ahead(const Worker& other, const Worker& worker) const {
        return &other != &worker && !other.tries && other.called != kNever &&
               other.called <= worker.called + much_earlier(other, worker);
    }

    /// Returns true if enough slots are free above those of earlier callers with fewer slots.
    bool has_room(const Worker& worker) const {
        int floor = 0;
        for (const Worker& each : workers_) {
            if (may_be_ahead(each, worker) && each.slots < worker.slots)
                floor = std::max(floor, each.slots);
        }
        return free_slots(floor, worker.slots) >= worker.permits;
    }

    /// Returns true if the waiter is next, and what it waits for is free.
    bool is_due(const Worker& worker) const {
        if (!waits(worker) || (worker.slots == slots_ + 1 && now() < unrung_until_)) return false;
        const auto holds = [](const Worker& each) { return !each.locks.empty(); };
        if (slots_ == 0) return std::ranges::none_of(workers_, holds);
        // Either may be first, so there must be enough for each of them.
        return has_room(worker) && std::ranges::none_of(workers_, [&](const Worker& each) {
                   return may_be_ahead(each, worker) && each.slots >= worker.slots &&
                          !has_room(each);
               });
    }

    void note_room() {
        for (Worker& each : workers_) {
            if (!waits(each)) continue;
            for (int spare = free_slots(0, each.slots) - permits_in_line(each); spare > 0; --spare)
                each.room_at.at(static_cast<std::size_t>(spare)) = now();
        }
    }

    bool is_first(const Worker& worker) const {
        return std::ranges::none_of(workers_,
                                    [&](const Worker& each) { return may_be_ahead(each, worker); });
    }

    /// Returns why the winner may pass a waiter that called earlier, or an empty text.
    std::string_view excuse_for(const Worker& winner, const Worker& other) const {
        const Time margin = much_earlier(other, winner);
        if (other.called + margin > winner.called) return "clocks";
        if (other.called < outage_until_) return "outage";
        // Rule U7: a writer cannot tell the key of new readers from the one that cut it off.
        const Time back_at = has_readers_ && depends_on_writer(other) ? clocks_settle_at_ : 0;
        if (other.called < cut_off_at_ && now() < std::max(cut_off_at_, back_at) + kIdle)
            return "cut off";
        if (winner.permits == 0 && stands_as_reader(other)) return "behind a reader";
        // Rule U4: a newcomer cannot see those that have not noticed a roll call yet.
        if (slots_ > 1 && polls_ && has_dead_ && winner.called + kMuchEarlier > now() &&
            other.called < line_gone_at_ && now() < line_gone_at_ + kNoticesRollCall)
            return "roll call";
        // A call without a wait respects only a first waiter that wants several slots.
        if (winner.tries &&
            (other.permits < 2 || winner.slots != other.slots || !is_first(other) || has_dead_ ||
             std::max(served_at_, other.away_until) + margin > winner.called))
            return "by a try";
        if (slots_ == 0) return {};
        const auto taken = static_cast<std::size_t>(std::ranges::count_if(
            winner.locks, [&](const Lock& lock) { return lock.slot() < other.slots; }));
        if (taken == 0) return "other slots";
        return other.room_at.at(taken) + kMuchEarlier >= now() ? "room for both" : "";
    }

    void check_order(const Worker& winner) {
        for (const Worker& other : workers_) {
            if (!waits(other) || other.called + kMuchEarlier > winner.called) continue;
            if (const std::string_view excuse = excuse_for(winner, other); !excuse.empty()) {
                ++stage_.tally.totals.excused_passes[excuse];
                continue;
            }
            drill_.verdict.report("order", name_of(winner) + " passes " + name_of(other) +
                                               ", which called at " + text_of(other.called));
        }
    }

    void check_holders() {
        int permits = 0, readers = 0;
        for (const Worker& worker : workers_) {
            if (worker.locks.empty()) continue;
            if (std::ssize(worker.locks) != std::max(worker.permits, 1))
                drill_.verdict.report("places", name_of(worker) + " lacks a permit");
            permits += worker.permits;
            if (worker.permits == 0) readers = 1;
        }
        if (permits + readers >
            std::ranges::max_element(workers_, {}, &Worker::slots)->slots + (slots_ == 0 ? 1 : 0))
            drill_.verdict.report("exclusion", "too many hold the lock");
    }

    /// Returns true if some of the servers that are not away have a key, but no owner has it on a
    /// majority of all. Where readers share the key, it counts as having one owner.
    bool has_key_on_minority() {
        for (int slot = 0; slot < std::max(slots_ + (raised_ ? 2 : 0), 1); ++slot) {
            const std::string key = slots_ == 0 ? "r" : "{r}:" + std::to_string(slot);
            std::map<std::string, int> votes;
            int found = 0;
            for (const auto& server : stage_.servers) {
                if (&*server == away_ || server->execute({"EXISTS", key}) == ":0\r\n") continue;
                found = std::max(found, ++votes[has_readers_ ? "" : server->execute({"GET", key})]);
            }
            if (found > 0 && found <= std::ssize(stage_.servers) / 2) return true;
        }
        return false;
    }

    void pass(Time time) {
        for (const Time end = now() + time; now() < end && !drill_.verdict.broken();) {
            stage_.at(now() + 5 * kMilli, [] {});
            stage_.run_until(now() + 5 * kMilli, &drill_.verdict);
            if (away_ == nullptr || !has_key_on_minority()) clear_at_ = now();
            if (now() - clear_at_ >= kCutsOff) cut_off_at_ = now();
            const auto could_have_it = [this](const Worker& each) { return is_due(each); };
            if (now() < outage_until_ || std::ranges::none_of(workers_, could_have_it))
                used_at_ = now();
            const Time most = (has_dead_ || used_at_ < resumed_until_ ? after_deaths_ : kIdle) +
                              (polls_ ? kPolled : 0) +
                              (used_at_ < unnoticed_until_ ? kTimeLimits : 0);
            if (now() - used_at_ > most)
                drill_.verdict.report("idle", "the lock is free since " + text_of(used_at_));
        }
    }

    void check_end() {
        over_ = true;
        for (Worker& worker : workers_) {
            give_up(worker);
            worker.locks.clear();
        }
        pass(may_linger_ ? 12 * kSecond : 200 * kMilli);
        for (const auto& server : stage_.servers) {
            if (!server->is_down() && server->execute({"EXISTS", line_, slots_line_}) != ":0\r\n")
                drill_.verdict.report("line", server->name() + " still has the line");
            if (!may_linger_) check_tracking(*server);
        }
    }

    /// A server forgets a tracked key when that expires, so an absent one would stay. Rule W1
    /// allows that for a slot.
    void check_tracking(SimServer& server) {
        for (const std::string& key : server.redis().tracked()) {
            if (!key.starts_with("{r}:") && server.execute({"EXISTS", key}) == ":0\r\n")
                drill_.verdict.report("line", server.name() + " still tracks " + key);
        }
    }

    // ---- the faults ----

    static void give_up(Worker& worker) {
        worker.called = kNever;
        worker.stop.request_stop();
    }

    void disturb() {
        const int kind = luck_.number(0, 6);
        if (kind < 4) return remove_waiters(static_cast<Removal>(kind));
        if (stage_.servers.size() == 1 && !std::exchange(hit_server_, true))
            return demote_only_server();
        if (stage_.servers.size() < 3 || std::exchange(hit_server_, true)) return;
        may_linger_ = true;
        const auto [first, last] = std::ranges::minmax_element(
            plan_.nodes, {}, [](const NodePlan& node) { return node.server.wall; });
        clocks_differ_ = (last->server.wall - first->server.wall) * kMicro;
        clocks_settle_at_ = now() + 2'500 * kMilli + kAfterOutage;
        SimServer& server = *stage_.servers[luck_.below(stage_.servers.size())];
        away_ = &server;
        kind == 6 ? demote(server) : stop(server, kind == 4);
        away_ = nullptr;
        pass(kAfterOutage + 1'500 * kMilli);
    }

    void stop(SimServer& server, bool freezes) {
        note(server.name() + (freezes ? " freezes" : " restarts"));
        freezes ? server.freeze() : server.crash(false);
        if (freezes) unnoticed_until_ = now() + 2'500 * kMilli;
        pass(2'500 * kMilli);
        freezes ? server.thaw() : server.start_again(luck_.chance(1, 2));
    }

    /// As in a failover, the server is a replica for a while.
    void demote(SimServer& server) {
        note(server.name() + " is demoted");
        server.redis().state.readonly = true;
        pass(2'500 * kMilli);
        server.redis().promote();
    }

    /// Nobody gets the lock meanwhile, but no waiter may give up.
    void demote_only_server() {
        may_linger_ = true;
        outage_until_ = now() + 2'500 * kMilli + kAfterOutage;
        demote(*stage_.servers[0]);
        pass(kAfterOutage);
    }

    enum class Removal : std::uint8_t { kill, pause, close, cancel };

    /// During a long hold, so that no attempt leaves its keys behind.
    void remove_waiters(Removal how) {
        stalled_until_ = now() + 2'200 * kMilli;
        pass(2'100 * kMilli);
        const Time back = how == Removal::pause ? now() + 3 * kSecond : kNever;
        for (const auto& service : stage_.services) {
            const auto is_busy = [&](const Worker& each) {
                return each.service == &*service && !waits(each);
            };
            if (std::ranges::any_of(workers_, is_busy) || luck_.chance(1, 3)) continue;
            note(service->process().name() +
                 std::array{" dies", " pauses", " closes", " gives up"}[static_cast<int>(how)]);
            for (Worker& worker : workers_) {
                if (worker.service != &*service) continue;
                if (how == Removal::cancel) give_up(worker);
                // A process that resumes needs a moment to take its place again.
                if (how != Removal::cancel)
                    worker.away_until = back == kNever ? back : back + kIdle;
            }
            if (how == Removal::kill) service->process().die();
            if (how == Removal::pause) service->process().pause(back);
            if (how == Removal::close) {
                service->close().then([&its = *service](const Result<void>&) { its.abandon(); });
            }
        }
        if (how == Removal::kill) has_dead_ = may_linger_ = true;
        if (how != Removal::pause) return;
        // An attempt that times out in the pause can cost the waiter its request to leave.
        resumed_until_ = back + kSecond;
        const bool had_dead = std::exchange(has_dead_, true);
        pass(3'200 * kMilli);
        has_dead_ = had_dead;
    }

    const Plan plan_;
    Drill drill_;
    Stage& stage_ = drill_.stage;
    Random& luck_ = drill_.luck;
    const bool polls_ = plan_.nodes[0].no_tracking;
    const int slots_ = luck_.chance(2, 5) ? luck_.number(1, 5) : 0;
    const bool raised_ = slots_ > 0 && luck_.chance(1, 4);  ///< Some processes have more slots.
    const bool has_tries_ = luck_.chance(1, 3);
    const bool has_readers_ = slots_ == 0 && luck_.chance(1, 2);
    /// The turn of a process that never holds the lock may join two idle times.
    const Time after_deaths_ =
        kIdleAfterDeaths * (plan_.processes[0].options.min_validity > Nanos{0} ? 2 : 1);
    std::deque<Worker> workers_;
    int calls_ = 0;
    Time used_at_ = 0;
    Time served_at_ = 0;  ///< The last grant to a waiter.
    Time unnoticed_until_ = 0;
    Time unrung_until_ = 0;
    Time stalled_until_ = 0;
    Time outage_until_ = 0;
    Time clocks_differ_ = 0, clocks_settle_at_ = 0;
    Time line_gone_at_ = 0, resumed_until_ = 0;
    const SimServer* away_ = nullptr;
    Time clear_at_ = 0, cut_off_at_ = 0;  ///< When a minority last had no key, and a lasting one.
    std::string line_, slots_line_;
    bool has_dead_ = false, may_linger_ = false, hit_server_ = false, over_ = false;
};

}  // namespace

Outcome run_crowd(std::uint64_t seed, bool telling) { return Crowd(seed, telling).run(); }

}  // namespace quorumlock::sim
