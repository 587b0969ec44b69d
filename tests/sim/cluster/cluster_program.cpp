#include "tests/sim/cluster/cluster_program.h"

#include <algorithm>
#include <utility>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/handover.h>

#include "tests/sim/record/entry.h"

namespace quorumlock::sim {

namespace {

using Kind = ClusterCall::Kind;

// The places of the names in Plan::resources. The semaphore's slots follow its first one.
constexpr int kPlainLocks = 6, kFirstJob = 6, kJobs = 3, kFirstSlot = 9, kSemaphoreSlots = 3;

std::vector<std::string> names_of(const std::vector<Lock>& locks) {
    std::vector<std::string> names;
    names.reserve(locks.size());
    for (const Lock& lock : locks) names.emplace_back(lock.resource());
    return names;
}

bool shows_loss(const Error& error) {
    return error.code() == Errc::lost || error.code() == Errc::not_held;
}

/// The cluster is the first node.
bool other_node_has_another_token(const Error& error) {
    const auto& nodes = error.nodes();
    return nodes.size() > 1 && std::any_of(nodes.begin() + 1, nodes.end(), [](const auto& node) {
               return node.cause == "held by another token";
           });
}

}  // namespace

/// Every other lock, and all jobs but one, have a hash tag.
std::vector<std::string> ClusterWork::draw_names(Random& luck) {
    std::vector<std::string> names;
    const auto draw = [&] {
        return std::to_string(names.size()) + "-" + std::to_string(luck.below(999));
    };
    while (names.size() < kFirstJob + kJobs)
        names.push_back(names.size() % 2 == 0 ? "{" + draw() + "}" : draw());
    const std::string semaphore = "{" + draw() + "}:";
    for (int slot = 0; slot < kSemaphoreSlots; ++slot)
        names.push_back(semaphore + std::to_string(slot));
    return names;
}

ClusterProgram::ClusterProgram(const Plan& plan, Stage& stage, ClusterJudge& judge,
                               ClusterWork& work, int index)
    : plan_(plan),
      stage_(stage),
      judge_(judge),
      work_(work),
      service_(*stage.services.at(index)),
      luck_(plan.seed, Luck::workload, static_cast<std::uint64_t>(index)) {
    process_.after_turn = [this] { poll(); };
}

// ---- the program's life ----

detail::Unawaited ClusterProgram::run() {
    ++busy_;
    while (true) {
        service_.open();
        opened_ = now();
        is_replaced_ = false;
        if (luck_.chance(1, 3)) stand_for_election();
        for (int left = luck_.number(1, 3); left > 0; --left) work();
        const Time end = luck_.chance(1, 3) ? now() + luck_.between(kSecond, 8 * kSecond) : kNever;
        while (workers_ > 0) {
            co_await Pause{stage_, 100 * kMilli};
            is_replaced_ = now() > end;
        }
        reign_ = nullptr;
        election_.reset();
        if (work_.has_ended) break;
        close(/*all_is_well=*/false);
        while (is_open()) co_await Pause{stage_, 20 * kMilli};
    }
    --busy_;
}

detail::Unawaited ClusterProgram::close(bool all_is_well) {
    ++busy_;
    Operation<void> closing = service_.close();
    const Result<void> result = co_await closing;
    judge_.closed(process_, result, all_is_well);
    service_.abandon();
    --busy_;
}

detail::Unawaited ClusterProgram::work() {
    ++workers_;
    while (goes_on() || (work_.has_ended && !work_.handed.empty())) {
        const bool adopts = !work_.handed.empty() && (work_.has_ended || luck_.chance(1, 2));
        Task<> step = adopts ? adopt() : luck_.chance(1, 5) ? run_job() : acquire();
        co_await std::move(step);
        co_await pause(20 * kMilli, 600 * kMilli);
    }
    --workers_;
}

detail::Unawaited ClusterProgram::take_each_lock() {
    ++busy_;
    const AcquireOptions options{.wait = std::chrono::seconds(100), .renew = false};
    for (int index = 0; index < kPlainLocks; ++index) {
        Operation<Lock> acquiring = service_.locks().acquire(plan_.resources.at(index), options);
        const Result<Lock> lock = co_await acquiring;
        if (!lock) judge_.verdict.report("progress", lock.error().to_string());
    }
    --busy_;
}

template <class T>
Task<Result<T>> ClusterProgram::call(ClusterCall about, Operation<T> operation) {
    about.began = now();
    about.service_opened = opened_;
    // An adoption has three tries (rule A10), and a job tries to record its result (rule O2).
    const Nanos more = about.kind == Kind::adoption ? 2 * service_.try_limit(kClusterTtl)
                       : about.kind == Kind::job    ? Nanos(2 * kMinute)
                                                    : Nanos{0};
    Watch* const watch = judge_.deadlines.begin(
        process_, about.what, about.wait + service_.try_limit(kClusterTtl) + more);
    Result<T> result = co_await operation;
    judge_.deadlines.end(*watch);
    if (!result && result.error().code() != Errc::contended && !shows_loss(result.error()))
        judge_.serving.failed(process_, about, result.error());
    co_return result;
}

void ClusterProgram::poll() {
    judge_.poll(process_);
    if (reign_ == nullptr || !election_->leads()) return;
    if (judge_.misses_failovers() && judge_.has_lost_write(reign_->from - kSecond, kLead)) return;
    judge_.several.leads(*reign_, process_.time());
}

void ClusterProgram::stand_for_election() {
    ElectionOptions options{.ttl = kClusterTtl};
    options.on_elected = [this](std::uint64_t term) {
        if (election_ && election_->leads()) reign_ = judge_.several.elected(process_, term);
    };
    options.on_lost = [this] { reign_ = nullptr; };
    election_.emplace(service_.locks(), kLead, std::move(options));
}

// ---- locks ----

Task<> ClusterProgram::acquire() {
    AcquireOptions options{.ttl = kClusterTtl, .renew = false, .fence = luck_.chance(3, 4)};
    options.label = judge_.labels.draw();
    if (luck_.chance(1, 3)) options.wait = Nanos(luck_.scaled(300 * kMilli, 3 * kSecond));
    if (luck_.chance(1, 2)) options.renew = Nanos(luck_.scaled(200 * kMilli, 2 * kSecond));
    const bool takes_slots = luck_.chance(1, 6);
    const int first = takes_slots ? kFirstSlot : luck_.number(0, kPlainLocks - 1);
    ClusterCall about{Kind::acquire, "an acquire", {plan_.resources.at(first)}, options.wait};
    const std::string semaphore = about.names[0].substr(0, about.names[0].find(':'));
    if (!takes_slots) {
        options.shared = luck_.chance(1, 3);
        if (luck_.chance(1, 6))
            about.names.push_back(plan_.resources.at((first + 1) % kPlainLocks));
    }
    Holding holding{{}, options.shared, now()};
    LockService& locks = service_.locks();
    auto acquiring = call(about, takes_slots ? locks.acquire_slots(semaphore, kSemaphoreSlots,
                                                                   luck_.number(1, 2), options)
                                             : locks.acquire_all(about.names, options));
    Result<std::vector<Lock>> result = co_await std::move(acquiring);
    if (!result) co_return;
    holding.locks = *std::move(result);
    for (const Lock& lock : holding.locks) {
        judge_.labels.granted(lock, options.label);
        Sharing& holders = judge_.holders_of(lock.resource());
        holding.shares.push_back(holders.granted(process_, lock, holding.reads));
    }
    Task<> holds = hold(holding);
    co_await std::move(holds);
}

Task<> ClusterProgram::adopt() {
    ClusterWork::Handed handed = std::move(work_.handed.front());
    work_.handed.pop_front();
    auto adopting =
        call({Kind::adoption, "an adoption", handed.names},
             recorded(process_, adopt_all(service_.locks(), handed.text, {kClusterTtl})));
    Result<std::vector<Lock>> result = co_await std::move(adopting);
    if (!result) {
        const bool is_lost = shows_loss(result.error());
        if (!is_lost && ++handed.failures < 3) co_return work_.handed.push_back(std::move(handed));
        for (const std::string& name : handed.names) judge_.abandon(name);
        const auto lacks_write = [&](const auto& name) {
            return judge_.has_lost_write(handed.asked, name);
        };
        if (!is_lost || std::ranges::any_of(handed.names, lacks_write)) co_return;
        // A node that went away during an earlier adoption may still await its revert (rule P2).
        if (handed.failures > 0 && other_node_has_another_token(result.error()) &&
            judge_.troubles.count_since(now() - 8 * kSecond, is_of_other_node) > 0)
            co_return judge_.excuse("a revert is late");
        judge_.lost(process_, handed.names.front(), handed.asked);
        co_return;
    }
    Holding holding{*std::move(result), handed.reads, handed.asked};
    for (const Lock& lock : holding.locks)
        holding.shares.push_back(
            judge_.holders_of(lock.resource()).holds(process_, lock, handed.reads));
    Task<> holds = hold(holding);
    co_await std::move(holds);
}

Task<> ClusterProgram::hold(Holding& holding) {
    Lock& lock = holding.locks.front();
    co_await pause(5 * kMilli, luck_.chance(1, 8) ? 4 * kSecond : kSecond);
    if (luck_.chance(1, 4)) {
        auto extending = call({Kind::of_holder, "an extension", names_of(holding.locks)},
                              lock.extend(kClusterTtl));
        (void)co_await std::move(extending);
    } else if (!holding.reads && lock.held() && luck_.chance(1, 8) && holding.locks.size() == 1 &&
               lock.resource().find(':') == std::string_view::npos) {
        Task<> downgrading = downgrade(holding);
        co_await std::move(downgrading);
        if (holding.locks.empty()) co_return;
    }
    for (const Lock& each : holding.locks) {
        if (!each.held()) judge_.holder_lost(process_, each.resource(), holding.asked);
    }
    Task<> giving_up = give_up(holding);
    co_await std::move(giving_up);
}

/// Leaves no lock if the downgrade has cost it (rule C6).
Task<> ClusterProgram::downgrade(Holding& holding) {
    Lock& lock = holding.locks.front();
    Sharing& holders = judge_.holders_of(lock.resource());
    // Readers may join before the result arrives.
    holders.let_go(*holding.shares.front());
    const ClusterCall about{Kind::downgrade, "a downgrade", names_of(holding.locks), {}, now()};
    auto downgrading = call(about, lock.downgrade());
    const Result<void> result = co_await std::move(downgrading);
    holding.reads = result.has_value();
    holding.shares.front() = holders.holds(process_, lock, holding.reads);
    if (lock.held()) co_return;
    if (!result && !judge_.has_lost_write(holding.asked, lock.resource()))
        judge_.serving.failed(process_, about, result.error());
    let_go(holding);
    holding.locks.clear();
}

void ClusterProgram::let_go(Holding& holding) {
    for (std::size_t i = 0; i < holding.locks.size(); ++i)
        judge_.holders_of(holding.locks[i].resource()).let_go(*holding.shares[i]);
}

Task<> ClusterProgram::give_up(Holding& holding) {
    let_go(holding);
    const int way = work_.is_pipeline && luck_.chance(1, 2) ? 2 : luck_.number(0, 9);
    if (way < 2) co_return;  // The handles are dropped.
    if (way < 4 && !work_.has_ended) {
        for (const Lock& lock : holding.locks) judge_.labels.handed_over(lock);
        std::vector<std::string> names = names_of(holding.locks);
        if (const Result<std::string> text = hand_over(holding.locks))
            work_.handed.push_back({*text, std::move(names), holding.reads, holding.asked});
        co_return;
    }
    Lock& lock = holding.locks.front();
    const std::string name(lock.resource()), token(lock.token());
    if (way == 4) lock.detach();
    const Time began = now();
    auto releasing = call({Kind::of_holder, "a release", {name}},
                          way == 4   ? service_.locks().release(name, token)
                          : way == 5 ? lock.release_after(Nanos(luck_.scaled(kMilli, kSecond)))
                          : way < 8  ? detail::end_block(lock)
                                     : lock.release());
    const Result<void> result = co_await std::move(releasing);
    if (result || !shows_loss(result.error())) co_return;
    // If the reply to a deletion is lost, only a handle knows that the lock was ours (rule R2).
    const auto concerns_lock = [&](const Trouble& trouble) {
        return judge_.troubles.concerns(trouble, hash_slot(plan_.key(name)));
    };
    // A failback ends the connection only when a call finds it (rule G1).
    if (way == 4 && (judge_.troubles.count_since(began, concerns_lock) > 0 ||
                     judge_.deleted_on_ended_connection(process_, token, began)))
        co_return judge_.excuse("a release by token is repeated");
    judge_.lost(process_, name, holding.asked);
}

// ---- jobs ----

Task<> ClusterProgram::run_job() {
    const std::string& job = plan_.resources.at(kFirstJob + luck_.number(0, kJobs - 1));
    OnceOptions options;
    options.ttl = kClusterTtl;
    options.wait = Nanos(luck_.chance(1, 2) ? 0 : luck_.scaled(300 * kMilli, 3 * kSecond));
    options.key = std::to_string(now() / (2 * kSecond));
    const Time asked = now();
    ClusterWork::Tick& tick =
        work_.ticks.try_emplace(job + options.key, ClusterWork::Tick{{judge_.verdict, 1}, asked})
            .first->second;
    auto beginning = call({Kind::job, "a job", {job}, options.wait},
                          recorded(process_, detail::begin_job(service_.locks(), job,
                                                               std::chrono::hours(1), options)));
    Result<detail::JobTurn> turn = co_await std::move(beginning);
    if (!turn) co_return;
    if (!turn->must_run()) co_return tick.runs.skipped(0);
    if (std::exchange(tick.is_unrecorded, true) || judge_.has_lost_write(tick.first_invoked)) {
        if (tick.runs.done(0)) judge_.excuse("a job's record is missing");
    } else {
        tick.runs.started(0, /*parallel=*/false);
    }
    Share* const share = judge_.holders_of(job).granted(process_, turn->lock(), /*reads=*/false);
    co_await pause(5 * kMilli, kSecond);
    if (!turn->lock().held()) judge_.holder_lost(process_, job, asked);
    judge_.holders_of(job).let_go(*share);
    tick.runs.ended(0, /*succeeded=*/true);
    auto ending = call({Kind::job, "the end of a job", {job}},
                       recorded(process_, turn->end({.succeeded = true})));
    const Result<Once> ended = co_await std::move(ending);
    if (ended) tick.is_unrecorded = false;
}

}  // namespace quorumlock::sim
