// The scenarios in C++.
#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <future>
#include <list>
#include <mutex>
#include <optional>
#include <sstream>
#include <thread>
#include <utility>
#include <vector>

#include <quorumlock/election.h>
#include <quorumlock/handover.h>
#include <quorumlock/jobs.h>
#include <quorumlock/mutex.h>
#include <quorumlock/named_locks.h>
#include <quorumlock/telemetry/prometheus.h>

#include "tests/integration/languages/scenario_player.h"

namespace quorumlock::testing {
namespace {

template <class T>
class ScenarioQueue {
  public:
    void push(T item) {
        const std::lock_guard guard(mutex_);
        items_.push_back(std::move(item));
        changed_.notify_all();
    }
    std::optional<T> pop(Nanos within) {
        std::unique_lock guard(mutex_);
        if (!changed_.wait_for(guard, within, [this] { return !items_.empty(); })) return {};
        T first = std::move(items_.front());
        items_.pop_front();
        return first;
    }

  private:
    std::mutex mutex_;
    std::condition_variable changed_;
    std::deque<T> items_;
};

/// The thread of one owner of a mutex.
class MutexOwner {
  public:
    ~MutexOwner() { calls_.push({}); }
    nlohmann::json run(const std::function<nlohmann::json()>& function) {
        std::packaged_task<nlohmann::json()> call(function);
        auto result = call.get_future();
        calls_.push(std::move(call));
        try {
            return result.get();
        } catch (const LockException& failure) {
            return errc_name(failure.error().code());
        }
    }

  private:
    ScenarioQueue<std::packaged_task<nlohmann::json()>> calls_;
    std::jthread thread_{[this] {
        for (auto call = calls_.pop(std::chrono::hours(1)); call && call->valid();
             call = calls_.pop(std::chrono::hours(1)))
            (*call)();
    }};
};

class CppPlayer final : public ScenarioPlayer {
  public:
    CppPlayer() {
        add_service_steps();
        add_acquire_steps();
        add_lock_steps();
        add_election_steps();
        add_job_steps();
        add_table_steps();
        add_work_steps();
    }
    bool has(const std::string& feature) const override {
        return feature.empty() || feature == "names" || feature == "mutex";
    }

  private:
    using Locks = std::vector<Lock>;

    static Nanos time(const Json& step, const char* key, Nanos otherwise = Nanos{0}) {
        if (!step.contains(key)) return otherwise;
        if (step[key] == "forever") return limits::kMaxWait;
        return std::chrono::ceil<Nanos>(
            std::chrono::duration<double, std::milli>(step[key].get<double>()));
    }
    static std::string text(const Json& step, const char* key) { return step.value(key, ""); }
    template <class T>
    static Json outcome(const Result<T>& result) {
        return result.has_value() ? "ok" : errc_name(result.error().code());
    }
    template <class T>
    static Json outcome(Operation<T> operation) {
        return outcome(operation.get());
    }
    Locks& locks(const Json& step) { return locks_.at(step["lock"]); }
    std::string token(const Json& step) { return std::string(locks(step)[0].token()); }
    /// Returns the first error.
    template <class F>
    auto on_each(F call) {
        return [this, call](const Json& step) {
            Json first = "ok";
            for (Lock& lock : locks(step)) {
                const Json its = outcome(call(lock, step));
                if (first == "ok") first = its;
            }
            return first;
        };
    }

    Json open(const Json& step) {
        const Json& given = step["options"];
        ServiceOptions all;
        all.max_ttl = time(given, "max_ttl", all.max_ttl);
        all.node_timeout = time(given, "node_timeout");
        all.drain_timeout = time(given, "drain_timeout", all.drain_timeout);
        all.retry_delay = time(given, "retry_delay", all.retry_delay);
        all.retry_delay_max = time(given, "retry_delay_max", all.retry_delay_max);
        if (text(given, "restart_guard") == "strict") all.restart_guard = RestartGuard::strict;
        all.prefix = text(given, "prefix");
        all.label = text(given, "label");
        all.client_name = given.value("client_name", all.client_name);
        all.observer = metrics_;
        auto service = LockService::open(text(step, "uris"), all);
        if (!service) return outcome(service);
        // Destroying a service waits for a leader's function.
        if (!work_.empty() && work_.begin()->second.election) former_.emplace(*std::move(service_));
        service_.emplace(*std::move(service));
        named_.emplace(NamedLocks::over(*service_));
        return "ok";
    }

    Json metric(const Json& step) const {
        std::string name = step["name"];
        std::ranges::replace(name, '.', '_');
        std::istringstream lines(metrics_->text());
        double sum = 0;
        for (std::string line; std::getline(lines, line);) {
            if (line.starts_with(name)) sum += std::stod(line.substr(line.rfind(' ')));
        }
        return sum;
    }

    void add_service_steps() {
        steps["open"] = [this](const Json& step) { return open(step); };
        steps["close_now"] = [this](const Json&) { return outcome(service_->close_now()); };
        steps["close"] = [this](const Json&) { return outcome(service_->close()); };
        steps["metric"] = [this](const Json& step) { return metric(step); };
        steps["nodes"] = [this](const Json&) -> Json {
            return std::ranges::count(service_->nodes().get().value(), true, &NodeInfo::ready);
        };
        steps["set_password"] = [this](const Json& step) {
            return outcome(service_->set_password(text(step, "value")));
        };
        steps["inspect"] = [this](const Json& step) -> Json {
            const Inspection seen = service_->inspect(text(step, "name")).get().value();
            return {
                {"holder", seen.holder},
                {"remaining", seen.remaining.value_or(Nanos{0}) / std::chrono::milliseconds(1)}};
        };
        steps["label"] = [this](const Json& step) -> Json {
            const std::string name = text(step, "name");
            auto seen = step.contains("of_leader") ? observe_leader(*service_, name)
                                                   : service_->inspect(name);
            return seen.get().value().label();
        };
        steps["usage"] = [this](const Json& step) -> Json {
            const auto seen = service_->inspect_slots(text(step, "name"), step["slots"]).get();
            return {seen->slots_in_use.value_or(-1), seen->waiting.value_or(-1)};
        };
        steps["token"] = [this](const Json& step) {
            return outcome(service_->release(text(step, "name"), token(step)));
        };
        steps["extend_token"] = [this](const Json& step) {
            return outcome(service_->extend(text(step, "name"), token(step), time(step, "ttl")));
        };
        steps["break"] = [this](const Json& step) {
            return outcome(service_->break_lock(text(step, "name"), token(step), text(step, "by")));
        };
    }

    Result<Locks> acquire(const Json& step) {
        AcquireOptions options{.ttl = time(step, "ttl", AcquireOptions{}.ttl),
                               .wait = time(step, "wait"),
                               .fence = step.value("fence", true),
                               .shared = step.value("shared", false),
                               .label = text(step, "label")};
        if (step.contains("renew")) options.renew = false;
        if (step.value("renew", false))
            options.renew = {time(step, "renew_every"), time(step, "max_hold")};
        if (step["name"].is_array()) return service_->acquire_all(step["name"], options).get();
        const std::string name = step["name"];
        if (step.contains("permits"))
            return service_->acquire_slots(name, step.value("slots", 0), step["permits"], options)
                .get();
        std::stop_source stop;
        auto acquiring = step.contains("slots")
                             ? service_->acquire_slot(name, step["slots"], options)
                             : service_->acquire(name, options, stop.get_token());
        if (step.contains("cancel_after")) {
            std::this_thread::sleep_for(time(step, "cancel_after"));
            stop.request_stop();
        }
        Result<Lock> lock = acquiring.get();
        if (!lock) return lock.error();
        Locks one;
        one.push_back(*std::move(lock));
        return one;
    }

    Json keep(Result<Locks> acquired, const Json& step) {
        if (!acquired) return outcome(acquired);
        locks_[text(step, "as")] = *std::move(acquired);
        return "ok";
    }

    void add_acquire_steps() {
        steps["acquire"] = [this](const Json& step) { return keep(acquire(step), step); };
        steps["adopt"] = [this](const Json& step) {
            const Result<std::string> handover = hand_over(locks(step));
            if (!handover) return outcome(handover);
            const AdoptOptions options{.ttl = time(step, "ttl"),
                                       .renew = step.value("renew", true),
                                       .label = text(step, "label")};
            return keep(adopt_all(*service_, *handover, options).get(), step);
        };
    }

    void add_lock_steps() {
        steps["held"] = [this](const Json& step) -> Json {
            return std::ranges::all_of(locks(step), &Lock::held);
        };
        steps["token_of"] = [this](const Json& step) -> Json { return token(step); };
        steps["fences"] = [this](const Json& step) {
            Json all = Json::array();
            for (const Lock& lock : locks(step)) all.push_back(lock.fence());
            return all;
        };
        steps["slots"] = [this](const Json& step) {
            Json all = Json::array();
            for (const Lock& lock : locks(step)) {
                if (lock.slot() >= 0) all.push_back(lock.slot());
            }
            return all;
        };
        steps["extend"] =
            on_each([](Lock& lock, const Json& step) { return lock.extend(time(step, "ttl")); });
        steps["downgrade"] = on_each([](Lock& lock, const Json&) { return lock.downgrade(); });
        steps["release"] = on_each([](Lock& lock, const Json&) { return lock.release(); });
        steps["release_after"] = on_each(
            [](Lock& lock, const Json& step) { return lock.release_after(time(step, "delay")); });
        steps["end"] =
            on_each([](Lock& lock, const Json&) { return detail::end_with_lock(lock, {}); });
        steps["detach"] = on_each([](Lock& lock, const Json&) {
            lock.detach();
            return lock.held() ? Error(Errc::invalid_argument, "refused") : Result<void>();
        });
        steps["lost"] = [this](const Json& step) -> Json {
            ScenarioQueue<bool> losses;
            std::list<std::stop_callback<std::function<void()>>> watches;
            for (const Lock& lock : locks(step))
                watches.emplace_back(lock.lost(), [&losses] { losses.push(true); });
            return losses.pop(time(step, "within")) ? "ok" : "still held";
        };
    }

    void add_election_steps() {
        steps["elect"] = [this](const Json& step) -> Json {
            auto& events = events_[step["as"]];
            const ElectionOptions options{.ttl = time(step, "ttl", ElectionOptions{}.ttl),
                                          .on_elected =
                                              [&events](std::uint64_t its) {
                                                  events.push({"elected", its});
                                              },
                                          .on_lost =
                                              [&events] {
                                                  events.push({"lost", 0});
                                              },
                                          .on_end =
                                              [&events](const Error& why) {
                                                  events.push({errc_name(why.code()), 0});
                                              }};
            elections_.try_emplace(step["as"], *service_, text(step, "name"), options);
            return "ok";
        };
        steps["event"] = [this](const Json& step) -> Json {
            const auto event = events_.at(step["election"]).pop(time(step, "within"));
            if (event) term = event->second;
            return event ? event->first : "none";
        };
        steps["resign"] = [this](const Json& step) -> Json {
            elections_.at(step["election"]).resign();
            return "ok";
        };
        steps["leader"] = [this](const Json& step) -> Json {
            return !observe_leader(*service_, text(step, "name")).get().value().holder.empty();
        };
    }

    void add_job_steps() {
        steps["once"] = [this](const Json& step) -> Json {
            const OnceOptions options{.key = text(step, "run_key"),
                                      .again = step.value("again", false),
                                      .label = text(step, "label")};
            std::string label;
            const auto job = [&] {
                if (step.contains("label"))
                    label = service_->inspect(text(step, "job")).get().value().label();
                return step.value("succeeds", true);
            };
            const auto done = service_->once(text(step, "job"), time(step, "period"), job, options);
            if (!done) return outcome(done);
            if (label != options.label.view()) return "another label";
            return done->ran ? "ran" : "skipped";
        };
        steps["history"] = [this](const Json& step) {
            const auto history = job_history(*service_, text(step, "job")).get();
            Json all = Json::array();
            for (const RunRecord& run : history->runs) all.push_back(run_outcome_name(run.outcome));
            return all;
        };
    }

    void add_table_steps() {
        const auto answer = [](const Result<bool>& result, const char* if_false) {
            return result.has_value() && !*result ? Json(if_false) : outcome(result);
        };
        steps["take"] = [this, answer](const Json& step) {
            const NamedLockOptions options{.expiry = time(step, "ttl", AcquireOptions{}.ttl),
                                           .wait = time(step, "wait")};
            return answer(named_->try_acquire(text(step, "name"), options).get(), "contended");
        };
        steps["drop"] = [this, answer](const Json& step) {
            return answer(named_->release(text(step, "name")).get(), "not_held");
        };
        steps["enter"] = [this](const Json& step) {
            const std::string name = step["name"];
            const MutexOptions options{.ttl = time(step, "ttl", MutexOptions{}.ttl)};
            RecursiveMutex& mutex =
                mutexes_.try_emplace(name, *service_, name, options).first->second;
            return owners_[step["owner"]].run(
                [&] { return Json(mutex.try_lock_for(time(step, "wait")) ? "ok" : "contended"); });
        };
        steps["leave"] = [this](const Json& step) {
            return owners_[step["owner"]].run([&] {
                mutexes_.at(step["name"]).unlock();
                return Json("ok");
            });
        };
    }

    struct Work {
        void run() {
            begun.push(true);
            (void)may_end.pop(std::chrono::minutes(1));
        }
        ScenarioQueue<bool> begun, may_end;
        std::future<Json> result;
        std::optional<Election> election;
    };

    Json call(const Json& step, Work& work) {
        const std::string name = step["name"];
        const Nanos ttl = time(step, "ttl");
        if (step["kind"] == "job")
            return outcome(
                service_->once(name, std::chrono::minutes(1), [&] { work.run(); }, {.ttl = ttl}));
        if (step["kind"] == "block")
            return outcome(
                service_->with_lock(name, {.ttl = ttl, .renew = true}, [&](Lock&) { work.run(); }));
        Mutex mutex(*service_, name, {.ttl = ttl});
        const std::scoped_lock guard(mutex);
        work.run();
        return mutex.held() ? "ok" : "lost";
    }

    void add_work_steps() {
        steps["work"] = [this](const Json& step) -> Json {
            Work& work = work_[step["as"]];
            if (step["kind"] == "term") {
                const ElectionOptions options{
                    .ttl = time(step, "ttl"),
                    .on_term = [&work](std::uint64_t, const std::stop_token&) { work.run(); }};
                work.election.emplace(*service_, text(step, "name"), options);
            } else {
                work.result = std::async(std::launch::async,
                                         [this, step, &work] { return call(step, work); });
            }
            return work.begun.pop(std::chrono::seconds(30)) ? "ok" : "it did not begin";
        };
        steps["finish"] = [this](const Json& step) {
            Work& work = work_.at(step["work"]);
            work.may_end.push(true);
            return work.election ? Json("ok") : work.result.get();
        };
    }

    const std::shared_ptr<PrometheusMetrics> metrics_ = std::make_shared<PrometheusMetrics>();
    std::optional<LockService> service_, former_;
    std::optional<NamedLocks> named_;
    std::map<std::string, Locks> locks_;
    std::map<std::string, ScenarioQueue<std::pair<std::string, std::uint64_t>>> events_;
    std::map<std::string, Election> elections_;
    std::map<std::string, RecursiveMutex> mutexes_;
    std::map<int, MutexOwner> owners_;
    std::map<std::string, Work> work_;
};

}  // namespace

std::unique_ptr<ScenarioPlayer> make_cpp_player() { return std::make_unique<CppPlayer>(); }

}  // namespace quorumlock::testing
