#include "tests/sim/simulation/partition.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/election.h>

#include "lib/base/node_set.h"
#include "lib/protocol/quorum.h"
#include "tests/sim/record/entry.h"
#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class Partition {
  public:
    Partition(std::uint64_t seed, bool telling) : plan_(draw_plan(seed)), drill_(plan_, telling) {
        stage_.on_set = [this](int server, int process, std::string_view key) {
            setters_[{server, std::string(key)}] = process;
            ++recent_sets_;
        };
    }

    Outcome run() {
        note(std::string(kKinds[static_cast<std::size_t>(kind_)]) + ", servers " +
             std::to_string(servers_) + (polls_ ? " without notifications" : ""));
        for (const auto& service : stage_.services) {
            service->open();
            workers_.push_back({.service = &*service, .fence = luck_.chance(3, 4)});
        }
        pass(kSecond);
        for (Worker& worker : workers_) rest(worker);
        for (int faults = luck_.number(1, 3); faults > 0; --faults) {
            pass(luck_.between(100 * kMilli, 1'500 * kMilli));
            const int fault = luck_.number(0, 5);
            if (fault == 0) blip_is_due_ = true;
            if (fault == 1) pause_is_due_ = true;
            if (fault > 1) cut_links();
        }
        pass(kSecond);
        pass(std::max(excused_until_ - now(), Time{0}) + most_idle() + kSecond);
        over_ = true;
        for (Worker& worker : workers_) drop(worker);
        return drill_.finish();
    }

  private:
    enum class Kind : std::uint8_t { lock, readers, slots, names, job, election };
    static constexpr std::array kKinds{"a lock", "readers and writers", "slots", "several names",
                                       "a job",  "an election"};
    using Locks = std::vector<Lock>;
    struct Worker {
        SimService* service = nullptr;
        bool fence = true;
        NodeSet cut{};  ///< The servers that it has lost for good.
        bool waits = false, shared = false;
        std::vector<std::string> wanted{};  ///< It needs `needed` of these keys.
        int needed = 1;
        std::vector<std::string> held{};
        Locks locks{};
        std::optional<detail::JobTurn> turn{};
        std::optional<Election> election{};
    };
    static constexpr Nanos kTtl{2 * kMinute};
    static constexpr Time kBlip = 600 * kMilli;
    /// The longest pause between two attempts to connect, and a little more.
    static constexpr Time kAfterBlip = 6 * kSecond;
    /// The most that a waiter adds to the TTL of its line when it takes its own pause for a round
    /// trip.
    static constexpr Time kLongerLine = 2 * kSecond;

    static Plan draw_plan(std::uint64_t seed) {
        Random random(seed, Luck::drill, 10);
        const int servers = random.pick(std::array{3, 3, 3, 4, 5, 5});
        Plan plan = Drill::draw_plan(seed, servers, random.number(2, 6));
        const bool polls = random.chance(1, 6);
        for (NodePlan& node : plan.nodes) {
            node.base = random.scaled(50 * kMicro, 2 * kMilli);
            node.jitter = node.base / 2;
            node.no_tracking = polls;
        }
        for (ProcessPlan& process : plan.processes) {
            process.longest_lag = 0;
            process.options.max_ttl = Nanos(random.pick(std::array{30, 60, 60, 300}) * kSecond);
        }
        return plan;
    }

    Time now() const { return drill_.now(); }
    static SimProcess& process_of(const Worker& worker) { return worker.service->process(); }
    void note(const std::string& what) {
        stage_.trace.note(now(), Mark::call, 0, std::string_view(what),
                          [&] { return "PARTITION " + what; });
    }

    // ---- the workers ----

    void rest(Worker& worker) {
        const Time pause = luck_.chance(1, 3) ? 0 : luck_.scaled(kMilli, kSecond);
        stage_.at(now() + pause, [this, &worker] { call(worker); });
    }

    void choose_keys(Worker& worker) {
        worker.wanted = {"r"};
        worker.shared = kind_ == Kind::readers && luck_.chance(1, 2);
        if (kind_ == Kind::names) {
            if (luck_.chance(2, 3)) worker.wanted.emplace_back(luck_.chance(1, 2) ? "q" : "s");
            worker.needed = static_cast<int>(worker.wanted.size());
        } else if (kind_ == Kind::slots) {
            worker.wanted.clear();
            for (int slot = 0; slot < slots_; ++slot)
                worker.wanted.push_back("{r}:" + std::to_string(slot));
            worker.needed = luck_.chance(1, 3) ? luck_.number(1, slots_) : 1;
        }
    }

    void call(Worker& worker) {
        if (over_) return;
        choose_keys(worker);
        worker.waits = true;
        note(process_of(worker).name() + " calls for " + std::to_string(worker.needed) +
             (worker.shared ? " as a reader" : ""));
        if (std::exchange(pause_is_due_, false)) pause_soon(worker);
        if (kind_ == Kind::job) return call_for_job(worker);
        if (kind_ == Kind::election) return stand(worker);
        const AcquireOptions options{
            .ttl = kTtl, .wait = kTtl, .fence = worker.fence, .shared = worker.shared};
        LockService& locks = worker.service->locks();
        auto asked = kind_ == Kind::slots ? locks.acquire_slots("r", slots_, worker.needed, options)
                                          : locks.acquire_all(worker.wanted, options);
        asked.then([this, &worker](Result<Locks> result) {
            const bool granted = result.has_value();
            if (over_) return;
            if (!granted) return drill_.verdict.report("progress", result.error().to_string());
            worker.locks = *std::move(result);
            std::vector<std::string> names;
            for (const Lock& lock : worker.locks) names.emplace_back(lock.resource());
            hold(worker, std::move(names));
        });
    }

    /// Each call has a run key of its own, so it must run.
    void call_for_job(Worker& worker) {
        const OnceOptions options{
            .ttl = kTtl, .fence = worker.fence, .key = std::to_string(++run_keys_)};
        recorded(worker.service->process(),
                 detail::begin_job(worker.service->locks(), "r", kTtl, options))
            .then([this, &worker](Result<detail::JobTurn> turn) {
                if (over_) return;
                if (!turn) return drill_.verdict.report("progress", turn.error().to_string());
                worker.turn.emplace(*std::move(turn));
                hold(worker, {"r"});
            });
    }

    void stand(Worker& worker) {
        ElectionOptions options;
        options.ttl = kTtl;
        options.on_elected = [this, &worker](std::uint64_t) { hold(worker, {"r"}); };
        worker.election.emplace(worker.service->locks(), "r", std::move(options));
    }

    void hold(Worker& worker, std::vector<std::string> names) {
        note(process_of(worker).name() + " holds " + names[0]);
        for (const Worker& other : workers_) {
            const bool meets = std::ranges::find_first_of(other.held, names) != other.held.end();
            if (meets && !(other.shared && worker.shared))
                drill_.verdict.report("exclusion", names[0] + " has two holders");
        }
        worker.waits = false;
        worker.held = std::move(names);
        used_at_ = now();
        stage_.at(now() + luck_.scaled(2 * kMilli, 400 * kMilli),
                  [this, &worker] { give_up(worker); });
    }

    void give_up(Worker& worker) {
        if (over_) return;
        const bool delays = !worker.locks.empty() && luck_.chance(1, blip_is_due_ ? 2 : 8);
        const Time delay = delays ? luck_.scaled(20 * kMilli, 300 * kMilli) : 0;
        if (std::exchange(blip_is_due_, false)) blip(worker, delay);
        note(process_of(worker).name() + " releases after " + text_of(delay));
        for (Lock& lock : worker.locks) {
            if (delays) lock.release_after(Nanos(delay)).then([](const Result<void>&) {});
        }
        if (worker.turn)
            recorded(worker.service->process(), worker.turn->end({.succeeded = true}))
                .then([](const Result<Once>&) {});
        drop(worker);
        rest(worker);
    }

    static void drop(Worker& worker) {
        worker.held.clear();
        worker.locks.clear();
        worker.turn.reset();
        worker.election.reset();
    }

    // ---- the faults ----

    Path& path(const Worker& worker, int server) {
        return stage_.network.path(process_of(worker).index(), server);
    }

    void reset_connections(const Worker& worker, int server) {
        for (const auto& link : stage_.network.links()) {
            if (&link->process() == &process_of(worker) && link->node() == server &&
                link->has_client())
                link->break_now();
        }
    }

    /// Now and then a process loses its majority.
    void cut_links() {
        if (now() < resumed_at_ + kLongerLine)
            excused_until_ = std::max(excused_until_, now() + kLongerLine);
        for (Worker& worker : workers_) {
            for (int links = luck_.number(0, servers_ / 2); links > 0; --links) {
                const int server = luck_.number(0, servers_ - 1);
                if (!has_quorum(worker.cut | NodeSet::only(server)) && !luck_.chance(1, 6))
                    continue;
                const std::size_t ways = luck_.below(4);
                drill_.announce(process_of(worker).name() + " loses server " +
                                std::to_string(server) +
                                std::array{" up", " down", " both ways", " with a reset"}[ways]);
                worker.cut.add(server);
                if (ways != 1) ++path(worker, server).blocked[static_cast<std::size_t>(Way::up)];
                if (ways == 1 || ways == 2)
                    ++path(worker, server).blocked[static_cast<std::size_t>(Way::down)];
                if (ways == 3) reset_connections(worker, server);
            }
        }
    }

    void blip(Worker& worker, Time delay) {
        drill_.announce(process_of(worker).name() + " loses all servers for a moment");
        for (int server = 0; server < servers_; ++server) {
            int& blocked = path(worker, server).blocked[static_cast<std::size_t>(Way::up)];
            ++blocked;
            reset_connections(worker, server);
            stage_.at(now() + kBlip, [&blocked] { --blocked; });
        }
        excused_until_ = std::max(excused_until_, now() + kBlip + kAfterBlip + delay);
    }

    /// It may have some of the votes then.
    void pause_soon(Worker& worker) {
        const Time from = now() + luck_.scaled(20 * kMicro, 4 * kMilli);
        const Time until = from + luck_.scaled(100 * kMilli, 5 * kSecond);
        excused_until_ = std::max(excused_until_, until);
        resumed_at_ = std::max(resumed_at_, until);
        stage_.at(from, [this, &worker, until] {
            drill_.announce(process_of(worker).name() + " pauses");
            process_of(worker).pause(until);
        });
    }

    // ---- the check ----

    bool has_quorum(NodeSet without) const {
        return servers_ - without.size() >= protocol::quorum(servers_);
    }

    /// The servers that have this key, and that its owner cannot tell to remove it. An owner
    /// without a majority cannot finish its work. The key of several readers has no single owner.
    NodeSet stranded(const std::string& key) {
        NodeSet found;
        for (int server = 0; server < servers_; ++server) {
            const auto setter = setters_.find({server, key});
            const auto strands = [&](const Worker& each) {
                return (kind_ == Kind::readers || process_of(each).index() == setter->second) &&
                       (each.cut.has(server) || !has_quorum(each.cut));
            };
            if (setter != setters_.end() && std::ranges::any_of(workers_, strands) &&
                drill_.server(server).execute({"EXISTS", key}) != ":0\r\n")
                found.add(server);
        }
        return found;
    }

    bool could_win(const Worker& worker, NodeSet cut) {
        const auto is_free = [&](const std::string& key) {
            const auto holds = [&](const Worker& each) {
                return std::ranges::find(each.held, key) != each.held.end();
            };
            return std::ranges::none_of(workers_, holds) && has_quorum(cut | stranded(key));
        };
        return std::ranges::count_if(worker.wanted, is_free) >= worker.needed;
    }

    /// A waiter may hold the others up if it would have to wait even with all its links.
    bool is_due() {
        bool due = false;
        for (const Worker& worker : workers_) {
            if (!worker.waits) continue;
            if (!could_win(worker, {})) return false;
            due = due || could_win(worker, worker.cut);
        }
        return due;
    }

    /// A stated limit: two waiters need all the servers that they reach. These are not the same
    /// ones, so they may ask different ones first (rule W4), and split those that they share.
    bool split_votes() const {
        const auto needs_all = [&](const Worker& each) {
            return each.waits && servers_ - each.cut.size() == protocol::quorum(servers_);
        };
        for (const Worker& one : workers_) {
            for (const Worker& other : workers_) {
                if (needs_all(one) && needs_all(other) && one.cut != other.cut &&
                    servers_ - (one.cut | other.cut).size() > 1)
                    return recent_sets_ >= 5;
            }
        }
        return false;
    }

    /// A waiter stays behind on a server that it has lost, like a dead one. Each process finds out
    /// for itself that a server is silent, and that it cannot win.
    Time most_idle() const {
        return 200 * kMilli + 2 * kSecond + 1'500 * kMilli + (polls_ ? 400 * kMilli : 0) +
               std::ssize(workers_) * 100 * kMilli;
    }

    void pass(Time time) {
        for (const Time end = now() + time; now() < end && !drill_.verdict.broken();) {
            recent_sets_ = 0;
            stage_.at(now() + 50 * kMilli, [] {});
            stage_.run_until(now() + 50 * kMilli, &drill_.verdict);
            if (now() < excused_until_ || !is_due() || split_votes()) used_at_ = now();
            if (now() - used_at_ > most_idle()) {
                drill_.verdict.report("progress",
                                      std::string(kKinds[static_cast<std::size_t>(kind_)]) +
                                          " could be granted since " + text_of(used_at_));
            }
        }
    }

    const Plan plan_;
    Drill drill_;
    Stage& stage_ = drill_.stage;
    Random& luck_ = drill_.luck;
    const int servers_ = static_cast<int>(plan_.nodes.size());
    const bool polls_ = plan_.nodes[0].no_tracking;
    const Kind kind_ = static_cast<Kind>(luck_.below(kKinds.size()));
    const int slots_ = luck_.number(1, 4);
    std::deque<Worker> workers_;
    /// By server and key: the process that has set it last.
    std::map<std::pair<int, std::string>, int> setters_;
    int run_keys_ = 0;
    int recent_sets_ = 0;  ///< Since the check before, which was 50 ms ago.
    Time used_at_ = 0, excused_until_ = 0, resumed_at_ = -kLongerLine;
    bool blip_is_due_ = false, pause_is_due_ = false, over_ = false;
};

}  // namespace

Outcome run_partition(std::uint64_t seed, bool telling) { return Partition(seed, telling).run(); }

}  // namespace quorumlock::sim
