// The scenarios that the tests of all languages share, run with the C++ and the C interface.
#include <gtest/gtest.h>

#include <condition_variable>
#include <fstream>
#include <functional>
#include <future>
#include <list>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <thread>

#include <quorumlock/c.h>
#include <quorumlock/election.h>
#include <quorumlock/handover.h>
#include <quorumlock/lock_service.h>
#include <quorumlock/testing/conformance/support.h>

#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;

/// The operations that a step can use. They return "ok" or the name of an error.
class Interface {
  public:
    virtual ~Interface() = default;
    virtual std::string acquire(const json& step, const std::string& as) = 0;
    virtual json slots(const std::string& lock) = 0;
    virtual json usage(const std::string& name, int count) = 0;
    virtual bool held(const std::string& lock) = 0;
    virtual std::uint64_t fence(const std::string& lock, std::size_t index = 0) = 0;
    virtual std::string token(const std::string& lock) = 0;
    virtual std::string extend(const std::string& lock, int ttl) = 0;
    virtual std::string downgrade(const std::string& lock) = 0;
    virtual std::string release(const std::string& lock) = 0;
    virtual bool lost(const std::string& lock, int within) = 0;
    virtual std::string holder(const std::string& name) = 0;
    virtual std::string release_token(const std::string& name, const std::string& token) = 0;
    virtual std::string once(const std::string& job, int period, bool succeeds) = 0;
    virtual std::string open(const std::string& uris, const json& options) = 0;
    virtual std::string adopt(const std::string& lock, int ttl, bool renew,
                              const std::string& as) = 0;
    virtual void elect(const std::string& name, const std::string& as) = 0;
    virtual std::string leads(const std::string& election, int within) = 0;
    virtual void resign(const std::string& election) = 0;
    virtual bool has_leader(const std::string& name) = 0;
    virtual void close() = 0;
};

class Cpp final : public Interface {
  public:
    std::string open(const std::string& uris, const json& options) override {
        ServiceOptions all;
        const auto set = [&](const char* name, Nanos& option) {
            if (options.contains(name)) option = milliseconds(options[name].get<int>());
        };
        set("max_ttl", all.max_ttl);
        set("node_timeout", all.node_timeout);
        set("drain_timeout", all.drain_timeout);
        set("retry_delay", all.retry_delay);
        set("retry_delay_max", all.retry_delay_max);
        auto service = LockService::open(uris, all);
        if (service) service_.emplace(*std::move(service));
        return code(service);
    }
    std::string adopt(const std::string& lock, int ttl, bool renew,
                      const std::string& as) override {
        auto locks = adopt_all(*service_, hand_over(locks_[lock][0]).value(),
                               {.ttl = milliseconds(ttl), .renew = renew})
                         .get();
        if (locks) locks_[as] = *std::move(locks);
        return code(locks);
    }
    void elect(const std::string& name, const std::string& as) override {
        const auto outcome = std::make_shared<std::promise<std::string>>();
        outcomes_[as] = outcome->get_future();
        elections_.try_emplace(
            as, *service_, name,
            ElectionOptions{
                .on_elected = [outcome](std::uint64_t) { outcome->set_value("yes"); },
                .on_end =
                    [outcome](const Error& why) { outcome->set_value(errc_name(why.code())); }});
    }
    std::string leads(const std::string& election, int within) override {
        auto& outcome = outcomes_[election];
        return outcome.wait_for(milliseconds(within)) == std::future_status::ready ? outcome.get()
                                                                                   : "no";
    }
    void resign(const std::string& election) override { elections_.at(election).resign(); }
    bool has_leader(const std::string& name) override {
        return !observe_leader(*service_, name).get().value().holder.empty();
    }
    std::string acquire(const json& step, const std::string& as) override {
        const AcquireOptions options{.ttl = milliseconds(step.value("ttl", 30000)),
                                     .wait = milliseconds(step.value("wait", 0)),
                                     .renew = step.value("renew", false),
                                     .shared = step.value("shared", false)};
        if (step["name"].is_array()) {
            auto locks = service_->acquire_all(step["name"], options).get();
            if (locks) locks_[as] = *std::move(locks);
            return code(locks);
        }
        const std::string name = step["name"];
        if (step.contains("permits")) {
            auto locks =
                service_->acquire_slots(name, step.value("slots", 0), step["permits"], options)
                    .get();
            if (locks) locks_[as] = *std::move(locks);
            return code(locks);
        }
        auto lock = (step.contains("slots") ? service_->acquire_slot(name, step["slots"], options)
                                            : service_->acquire(name, options))
                        .get();
        if (lock) {
            locks_[as].clear();
            locks_[as].push_back(*std::move(lock));
        }
        return code(lock);
    }
    json slots(const std::string& lock) override {
        json all = json::array();
        for (const Lock& one : locks_[lock]) {
            if (one.slot() >= 0) all.push_back(one.slot());
        }
        return all;
    }
    json usage(const std::string& name, int count) override {
        const Inspection seen = service_->inspect_slots(name, count).get().value();
        return {seen.slots_in_use.value_or(-1), seen.waiting.value_or(-1)};
    }
    bool held(const std::string& lock) override {
        const auto& all = locks_[lock];
        return std::all_of(all.begin(), all.end(), [](const Lock& one) { return one.held(); });
    }
    std::uint64_t fence(const std::string& lock, std::size_t index) override {
        return index < locks_[lock].size() ? locks_[lock][index].fence() : 0;
    }
    std::string token(const std::string& lock) override {
        return std::string(locks_[lock][0].token());
    }
    std::string extend(const std::string& lock, int ttl) override {
        return code(locks_[lock][0].extend(milliseconds(ttl)).get());
    }
    std::string downgrade(const std::string& lock) override {
        for (Lock& one : locks_[lock]) {
            if (const auto done = one.downgrade().get(); !done) return code(done);
        }
        return "ok";
    }
    std::string release(const std::string& lock) override {
        std::string all = "ok";
        for (Lock& one : locks_[lock]) {
            if (const auto released = one.release().get(); !released) all = code(released);
        }
        return all;
    }
    bool lost(const std::string& lock, int within) override {
        std::mutex mutex;
        std::condition_variable heard;
        std::list<std::stop_callback<std::function<void()>>> watches;
        bool lost = false;
        for (const Lock& one : locks_[lock]) {
            watches.emplace_back(one.lost(), [&] {
                const std::lock_guard guard(mutex);
                lost = true;
                heard.notify_one();
            });
        }
        std::unique_lock guard(mutex);
        const bool in_time = heard.wait_for(guard, milliseconds(within), [&] { return lost; });
        guard.unlock();
        return in_time;
    }
    std::string holder(const std::string& name) override {
        return service_->inspect(name).get().value().holder;
    }
    std::string release_token(const std::string& name, const std::string& token) override {
        return code(service_->release(name, token).get());
    }
    std::string once(const std::string& job, int period, bool succeeds) override {
        const auto done = service_->once(job, milliseconds(period), [&] { return succeeds; });
        return !done ? code(done) : done->ran ? "ran" : "skipped";
    }
    void close() override { EXPECT_EQ(code(service_->close().get()), "ok"); }

  private:
    template <class T>
    static std::string code(const Result<T>& result) {
        return result ? "ok" : errc_name(result.error().code());
    }
    std::optional<LockService> service_;
    std::map<std::string, std::vector<Lock>> locks_;
    std::map<std::string, std::future<std::string>> outcomes_;
    std::map<std::string, Election> elections_;
};

class C final : public Interface {
  public:
    std::string open(const std::string& uris, const json& options) override {
        ql_service_options all = {};
        all.size = sizeof all;
        const auto set = [&](const char* name, std::int64_t& option) {
            if (options.contains(name))
                option = options[name] == 0 ? QL_ZERO : options[name].get<int>();
        };
        set("max_ttl", all.max_ttl);
        set("node_timeout", all.node_timeout);
        set("drain_timeout", all.drain_timeout);
        set("retry_delay", all.retry_delay);
        set("retry_delay_max", all.retry_delay_max);
        ql_error error;
        ql_service* const service = ql_open(uris.c_str(), &all, &error);
        if (service == nullptr) return ql_code_name(error.code);
        ql_service_free(std::exchange(service_, service));
        return "ok";
    }
    std::string adopt(const std::string& lock, int ttl, bool renew,
                      const std::string& as) override {
        ql_acquire_options all = {};
        all.size = sizeof all;
        all.ttl = ttl;
        all.renew = renew ? 1 : QL_RENEW_OFF;
        ql_ticket* const ticket = ql_adopt(service_, ql_hand_over(locks_[lock]), &all);
        ql_wait(ticket, -1);
        locks_[as] = ql_take_lock(ticket);
        return end(ticket);
    }
    void elect(const std::string& name, const std::string& as) override {
        campaigns_[as] = ql_campaign(service_, name.c_str(), 0);
    }
    std::string leads(const std::string& election, int within) override {
        ql_ticket* const ticket = campaigns_[election];
        if (ql_wait(ticket, within) == 0) return "no";
        locks_[election] = ql_take_lock(ticket);
        return locks_[election] != nullptr ? "yes" : ql_code_name(ql_result(ticket));
    }
    void resign(const std::string& election) override {
        ql_lock_free(std::exchange(locks_[election], nullptr));
    }
    bool has_leader(const std::string& name) override {
        ql_ticket* const ticket = ql_observe_leader(service_, name.c_str(), nullptr);
        ql_wait(ticket, -1);
        const bool found = *ql_inspection_of(ticket)->holder != '\0';
        end(ticket);
        return found;
    }
    ~C() override {
        for (const auto& [name, ticket] : campaigns_) ql_ticket_free(ticket);
        for (const auto& [name, lock] : locks_) ql_lock_free(lock);
        ql_service_free(service_);
    }
    std::string acquire(const json& step, const std::string& as) override {
        ql_acquire_options all = {};
        all.size = sizeof all;
        all.ttl = step.value("ttl", 0);
        all.wait = step.value("wait", 0);
        all.renew = step.value("renew", false) ? 1 : 0;
        all.slots = step.value("slots", 0);
        all.permits = step.value("permits", 0);
        all.shared = step.value("shared", false) ? 1 : 0;
        const json& name = step["name"];
        std::vector<std::string> names;
        if (name.is_array()) names = name;
        std::vector<const char*> texts;
        for (const std::string& each : names) texts.push_back(each.c_str());
        ql_ticket* const ticket = name.is_array()
                                      ? ql_acquire_all(service_, texts.data(), texts.size(), &all)
                                      : ql_acquire(service_, name.get<std::string>().c_str(), &all);
        ql_wait(ticket, -1);
        if (ql_lock* const lock = ql_take_lock(ticket)) {
            ql_lock_free(locks_[as]);
            locks_[as] = lock;
            EXPECT_EQ(ql_slot(lock) >= 0, all.slots > 0);
            EXPECT_LT(ql_slot(lock), std::max(all.slots, 1));
        }
        return end(ticket);
    }
    json slots(const std::string& lock) override {
        json all = json::array();
        for (std::size_t i = 0; ql_slot_at(locks_[lock], i) >= 0; ++i)
            all.push_back(ql_slot_at(locks_[lock], i));
        return all;
    }
    json usage(const std::string& name, int count) override {
        ql_ticket* const ticket = ql_inspect_slots(service_, name.c_str(), count);
        ql_wait(ticket, -1);
        const ql_inspection seen = *ql_inspection_of(ticket);
        end(ticket);
        return {seen.slots_in_use, seen.waiting};
    }
    bool held(const std::string& lock) override { return ql_held(locks_[lock]) == 1; }
    std::uint64_t fence(const std::string& lock, std::size_t index) override {
        EXPECT_EQ(ql_fence(locks_[lock]), ql_fence_at(locks_[lock], 0));
        return ql_fence_at(locks_[lock], index);
    }
    std::string token(const std::string& lock) override { return ql_token(locks_[lock]); }
    std::string extend(const std::string& lock, int ttl) override {
        return end(ql_extend(locks_[lock], ttl));
    }
    std::string downgrade(const std::string& lock) override {
        return end(ql_downgrade(locks_[lock]));
    }
    std::string release(const std::string& lock) override {
        const std::string code = end(ql_release(locks_[lock]));
        ql_ticket* const lost = ql_lost(locks_[lock]);
        EXPECT_EQ(ql_wait(lost, 0), 1) << "a lock that was released cannot be lost";
        ql_ticket_free(lost);
        return code;
    }
    /// Uses the queue, like a program with an event loop.
    bool lost(const std::string& lock, int within) override {
        ql_ticket* const ticket = ql_lost(locks_[lock]);
        ql_enqueue(ticket, this);
        EXPECT_EQ(ql_wait(ticket, within), 1);
        EXPECT_EQ(ql_next(service_), ticket);
        EXPECT_EQ(ql_next(service_), nullptr);
        EXPECT_EQ(ql_tag(ticket), this);
        return end(ticket) == "lost";
    }
    std::string holder(const std::string& name) override {
        ql_ticket* const ticket = ql_inspect(service_, name.c_str());
        ql_wait(ticket, -1);
        const std::string holder = ql_inspection_of(ticket)->holder;
        end(ticket);
        return holder;
    }
    std::string release_token(const std::string& name, const std::string& token) override {
        return end(ql_release_token(service_, name.c_str(), token.c_str()));
    }
    std::string once(const std::string& job, int period, bool succeeds) override {
        ql_ticket* const ticket = ql_once(service_, job.c_str(), period, nullptr);
        ql_wait(ticket, -1);
        const bool run = ql_must_run(ticket) == 1;
        const std::string ended = run ? end(ql_end_job(ticket, succeeds ? 1 : 0)) : "ok";
        const std::string begun = end(ticket);
        return begun != "ok" ? begun : ended != "ok" ? ended : run ? "ran" : "skipped";
    }
    void close() override { EXPECT_EQ(end(ql_close(service_)), "ok"); }

  private:
    static std::string end(ql_ticket* ticket) {
        ql_wait(ticket, -1);
        const std::string code = ql_code_name(ql_result(ticket));
        ql_ticket_free(ticket);
        return code;
    }
    ql_service* service_ = nullptr;
    std::map<std::string, ql_lock*> locks_;
    std::map<std::string, ql_ticket*> campaigns_;
};

class Scenario {
  public:
    Scenario(const json& scenario_json, bool in_c) : servers_(start_servers(3)) {
        for (const auto& server : servers_) uris_ += (uris_.empty() ? "" : ",") + server->uri();
        const json options = scenario_json.value("options", json::object());
        if (in_c) {
            through_ = std::make_unique<C>();
        } else {
            through_ = std::make_unique<Cpp>();
        }
        EXPECT_EQ(through_->open(uris_, options), "ok");
        for (const json& step : scenario_json["steps"]) {
            SCOPED_TRACE(step.dump());
            run(step);
        }
        for (const auto& server : servers_) server->resume();
    }

  private:
    void run(const json& step) {
        const std::string what = step["do"], lock = step.value("lock", "");
        for (const int server : step.value("servers", std::vector<int>{})) {
            run(what, step, *servers_[static_cast<std::size_t>(server)]);
        }
        if (step.contains("servers")) return;
        if (what == "sleep") {
            std::this_thread::sleep_for(milliseconds(step["ms"]));
        } else if (what == "acquire") {
            EXPECT_EQ(through_->acquire(step, step.value("as", "")), step["expect"]);
        } else if (what == "slots") {
            EXPECT_EQ(through_->slots(lock), step["expect"]);
        } else if (what == "usage") {
            EXPECT_EQ(through_->usage(step["name"], step["slots"]), step["expect"]);
        } else if (what == "held") {
            EXPECT_EQ(through_->held(lock), step["expect"].get<bool>());
        } else if (what == "fences") {
            const std::size_t count = step["count"];
            for (std::size_t i = 0; i < count; ++i) EXPECT_GT(through_->fence(lock, i), 0U);
            EXPECT_EQ(through_->fence(lock, count), 0U);
        } else if (what == "extend") {
            EXPECT_EQ(through_->extend(lock, step["ttl"]), step["expect"]);
        } else if (what == "downgrade") {
            EXPECT_EQ(through_->downgrade(lock), step["expect"]);
        } else if (what == "release") {
            EXPECT_EQ(through_->release(lock), step["expect"]);
        } else if (what == "lost") {
            EXPECT_TRUE(through_->lost(lock, step["within"]));
        } else if (what == "grows") {
            std::uint64_t last = 0;
            for (const std::string each : step["locks"]) {
                EXPECT_GT(through_->fence(each), last);
                last = through_->fence(each);
            }
        } else if (what == "inspect") {
            const json& holder = step["holder"];
            EXPECT_EQ(through_->holder(step["name"]),
                      holder.is_null() ? "" : through_->token(holder));
        } else if (what == "token") {
            EXPECT_EQ(through_->release_token(step["name"], through_->token(lock)), step["expect"]);
        } else if (what == "once") {
            EXPECT_EQ(through_->once(step["job"], step["period"], step["succeeds"]),
                      step["expect"]);
        } else if (what == "open") {
            EXPECT_EQ(through_->open(uris_, step["options"]), step["expect"]);
        } else if (what == "adopt") {
            EXPECT_EQ(through_->adopt(lock, step["ttl"], step["renew"], step["as"]),
                      step["expect"]);
        } else if (what == "elect") {
            through_->elect(step["name"], step["as"]);
        } else if (what == "leads") {
            EXPECT_EQ(through_->leads(step["election"], step["within"]), step["expect"]);
        } else if (what == "resign") {
            through_->resign(step["election"]);
        } else if (what == "leader") {
            EXPECT_EQ(through_->has_leader(step["name"]), step["expect"].get<bool>());
        } else if (what == "close") {
            through_->close();
        } else {
            ADD_FAILURE() << "no such step";
        }
    }
    static void run(const std::string& what, const json& step, RedisServer& server) {
        if (what == "freeze") return server.freeze();
        if (what == "resume") return server.resume();
        if (what == "kill") return server.kill9();
        const std::string key = step.value("key", "");
        if (what == "password") {
            EXPECT_EQ(server.command({"CONFIG", "SET", "requirepass", step["value"]}), "OK");
        } else if (what == "set") {
            EXPECT_EQ(server.command({"SET", key, step["value"], "PX", step["ttl"].dump()}), "OK");
        } else {
            EXPECT_EQ(what, "delete");
            // An acquire returns when a majority has the key.
            EXPECT_TRUE(eventually([&] { return server.command({"DEL", key}) == "1"; }));
        }
    }

    std::vector<std::unique_ptr<RedisServer>> servers_;
    std::string uris_;
    std::unique_ptr<Interface> through_;
};

class Scenarios : public ::testing::TestWithParam<const char*> {};

TEST_P(Scenarios, all) {
    const json file = json::parse(std::ifstream(QUORUMLOCK_SCENARIOS));
    for (const json& scenario_json : file["scenarios"]) {
        SCOPED_TRACE(scenario_json["name"].get<std::string>());
        const Scenario scenario(scenario_json, GetParam() == std::string("c"));
    }
}

INSTANTIATE_TEST_SUITE_P(, Scenarios, ::testing::Values("cpp", "c"),
                         [](const auto& language) { return std::string(language.param); });

}  // namespace
}  // namespace quorumlock::testing
