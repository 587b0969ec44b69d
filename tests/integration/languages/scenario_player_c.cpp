// The scenarios in C. It uses the interface as a binding does.
#include <gtest/gtest.h>

#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/c.h>

#include "tests/integration/languages/scenario_player.h"

namespace quorumlock::testing {
namespace {

class CPlayer final : public ScenarioPlayer {
  public:
    CPlayer() {
        add_service_steps();
        add_acquire_steps();
        add_lock_steps();
        add_election_steps();
        add_job_steps();
        add_table_steps();
        add_work_steps();
    }
    ~CPlayer() override {
        for (const auto& [name, election] : elections_) ql_election_free(election);
        for (const auto& [name, lock] : locks_) ql_lock_free(lock);
        ql_table_free(table_);
        ql_service_free(service_);
    }
    bool has(const std::string&) const override { return true; }

  private:
    using Ticket = std::unique_ptr<ql_ticket, decltype(&ql_ticket_free)>;

    static const char* text(const Json& step, const char* key) {
        return step.contains(key) ? step[key].get_ref<const std::string&>().c_str() : nullptr;
    }
    static std::int64_t time(const Json& step, const char* key) {
        if (!step.contains(key)) return 0;
        return step[key] == "forever" ? INT64_MAX : ql_time(step[key]);
    }
    static ql_acquire_options options_of(const Json& step) {
        ql_acquire_options all = {};
        all.size = sizeof all;
        all.ttl = time(step, "ttl");
        all.wait = time(step, "wait");
        if (step.contains("renew")) all.renew = step["renew"] ? 1 : QL_RENEW_OFF;
        all.renew_every = time(step, "renew_every");
        all.max_hold = time(step, "max_hold");
        all.no_fence = step.value("fence", true) ? 0 : 1;
        all.slots = step.value("slots", 0);
        all.permits = step.value("permits", 0);
        all.shared = step.value("shared", false) ? 1 : 0;
        all.run_key = text(step, "run_key");
        all.label = text(step, "label");
        all.again = step.value("again", false) ? 1 : 0;
        return all;
    }

    /// Waits as a runtime with a pool of threads does.
    Ticket done(ql_ticket* ticket) {
        void* tag = nullptr;
        if (ql_submit(ticket, ticket) == 0) {
            EXPECT_EQ(ql_next_wait(service_, -1, &tag), QL_OK);
            EXPECT_EQ(tag, ticket);
        }
        return {ticket, ql_ticket_free};
    }
    Json outcome(const Ticket& ticket) {
        argument = ql_argument_of(ticket.get());
        return ql_code_name(ql_result(ticket.get()));
    }
    Json outcome(ql_ticket* ticket) { return outcome(done(ticket)); }
    Json take(ql_ticket* started, const Json& step) {
        if (step.contains("cancel_after") && ql_wait(started, step["cancel_after"]) == 0)
            ql_cancel(started);
        const Ticket ticket = done(started);
        if (ql_lock* const taken = ql_take_lock(ticket.get()))
            ql_lock_free(std::exchange(locks_[step.value("as", "")], taken));
        return outcome(ticket);
    }
    ql_lock* lock(const Json& step) { return locks_.at(step["lock"]); }

    Json open(const Json& step) {
        const Json& given = step["options"];
        ql_service_options all = {};
        all.size = sizeof all;
        all.max_ttl = time(given, "max_ttl");
        all.node_timeout = time(given, "node_timeout");
        all.drain_timeout = time(given, "drain_timeout");
        all.retry_delay = time(given, "retry_delay");
        all.retry_delay_max = time(given, "retry_delay_max");
        if (given.value("restart_guard", "") == "strict") all.restart_guard = QL_GUARD_STRICT;
        all.prefix = text(given, "prefix");
        all.label = text(given, "label");
        all.client_name = text(given, "client_name");
        ql_error error = {};
        ql_service* const service = ql_open(text(step, "uris"), &all, &error);
        argument = ql_argument_in(&error);
        if (service == nullptr) return ql_code_name(error.code);
        ql_service_free(std::exchange(service_, service));
        ql_table_free(std::exchange(table_, ql_table_new(service)));
        return "ok";
    }

    Json metric(const Json& step) {
        const Ticket ticket = done(ql_read_metrics(service_));
        double sum = 0;
        for (std::size_t i = 0; const ql_metric* const one = ql_metric_at(ticket.get(), i); ++i) {
            if (step["name"] != one->name) continue;
            for (std::size_t j = 0; const auto* const each = ql_series_at(ticket.get(), i, j); ++j)
                sum += each->value;
        }
        return sum;
    }

    void add_service_steps() {
        steps["open"] = [this](const Json& step) { return open(step); };
        steps["close_now"] = [this](const Json&) { return outcome(ql_close_now(service_)); };
        steps["close"] = [this](const Json&) { return outcome(ql_close(service_)); };
        steps["metric"] = [this](const Json& step) { return metric(step); };
        steps["nodes"] = [this](const Json&) -> Json {
            const Ticket ticket = done(ql_nodes(service_));
            int ready = 0;
            for (std::size_t i = 0; const ql_node* const node = ql_node_at(ticket.get(), i); ++i)
                ready += node->ready;
            return ready;
        };
        steps["set_password"] = [this](const Json& step) {
            return outcome(ql_set_password(service_, text(step, "value"), nullptr));
        };
        steps["inspect"] = [this](const Json& step) -> Json {
            const Ticket ticket = done(ql_inspect(service_, text(step, "name")));
            const ql_inspection& seen = *ql_inspection_of(ticket.get());
            return {{"holder", seen.holder}, {"remaining", seen.remaining}};
        };
        steps["label"] = [this](const Json& step) -> Json {
            return label_of(text(step, "name"), step.contains("of_leader"));
        };
        steps["usage"] = [this](const Json& step) -> Json {
            const Ticket ticket =
                done(ql_inspect_slots(service_, text(step, "name"), step["slots"]));
            const ql_inspection& seen = *ql_inspection_of(ticket.get());
            return {seen.slots_in_use, seen.waiting};
        };
        steps["token"] = [this](const Json& step) {
            return outcome(ql_release_token(service_, text(step, "name"), ql_token(lock(step))));
        };
        steps["extend_token"] = [this](const Json& step) {
            return outcome(ql_extend_token(service_, text(step, "name"), ql_token(lock(step)),
                                           time(step, "ttl")));
        };
        steps["break"] = [this](const Json& step) {
            return outcome(ql_break_lock(service_, text(step, "name"), ql_token(lock(step)),
                                         text(step, "by")));
        };
    }

    std::string label_of(const char* name, bool of_leader) {
        const Ticket ticket = done(of_leader ? ql_observe_leader(service_, name, nullptr)
                                             : ql_inspect(service_, name));
        return ql_inspection_of(ticket.get())->label;
    }

    void add_acquire_steps() {
        steps["acquire"] = [this](const Json& step) {
            const ql_acquire_options all = options_of(step);
            if (!step["name"].is_array()) {
                const std::string name = step["name"];
                return take(ql_acquire_n(service_, name.data(), name.size(), &all), step);
            }
            std::vector<const char*> names;
            names.reserve(step["name"].size());
            for (const Json& name : step["name"])
                names.push_back(name.get_ref<const std::string&>().c_str());
            return take(ql_acquire_all(service_, names.data(), names.size(), &all), step);
        };
        steps["adopt"] = [this](const Json& step) -> Json {
            ql_error error = {};
            const char* const handover = ql_try_hand_over(lock(step), &error);
            if (handover == nullptr) return ql_code_name(error.code);
            const ql_acquire_options all = options_of(step);
            return take(ql_adopt(service_, handover, &all), step);
        };
    }

    void add_lock_steps() {
        steps["held"] = [this](const Json& step) -> Json { return ql_held(lock(step)) == 1; };
        steps["token_of"] = [this](const Json& step) -> Json { return ql_token(lock(step)); };
        steps["fences"] = [this](const Json& step) {
            Json all = Json::array();
            while (const std::uint64_t fence = ql_fence_at(lock(step), all.size()))
                all.push_back(fence);
            EXPECT_EQ(all[0], ql_fence(lock(step)));
            return all;
        };
        steps["slots"] = [this](const Json& step) {
            Json all = Json::array();
            while (ql_slot_at(lock(step), all.size()) >= 0)
                all.push_back(ql_slot_at(lock(step), all.size()));
            return all;
        };
        steps["extend"] = [this](const Json& step) {
            return outcome(ql_extend(lock(step), time(step, "ttl")));
        };
        steps["downgrade"] = [this](const Json& step) { return outcome(ql_downgrade(lock(step))); };
        steps["end"] = [this](const Json& step) { return outcome(ql_end_block(lock(step))); };
        steps["release"] = [this](const Json& step) {
            Json released = outcome(ql_release(lock(step)));
            EXPECT_EQ(ql_wait(Ticket(ql_lost(lock(step)), ql_ticket_free).get(), 0), 1)
                << "a lock that was released cannot be lost";
            return released;
        };
        steps["release_after"] = [this](const Json& step) {
            return outcome(ql_release_after(lock(step), time(step, "delay")));
        };
        steps["detach"] = [this](const Json& step) -> Json {
            return ql_code_name(ql_try_detach(lock(step), nullptr));
        };
        // Uses the queue as a program with an event loop does.
        steps["lost"] = [this](const Json& step) -> Json {
            const Ticket ticket(ql_lost(lock(step)), ql_ticket_free);
            ql_enqueue(ticket.get(), this);
            EXPECT_EQ(ql_wait(ticket.get(), step["within"]), 1);
            EXPECT_EQ(ql_next(service_), ticket.get());
            EXPECT_EQ(ql_next(service_), nullptr);
            EXPECT_EQ(ql_tag(ticket.get()), this);
            return outcome(ticket) == "lost" ? "ok" : "still held";
        };
    }

    Json event(const Json& step) {
        ql_election* const election = elections_.at(step["election"]);
        for (;;) {
            const Ticket ticket(ql_await_election(election), ql_ticket_free);
            if (ql_wait(ticket.get(), step["within"]) == 0) return "none";
            if (ql_result(ticket.get()) == QL_CANCELLED) return "none";
            if (ql_result(ticket.get()) != QL_OK) return outcome(ticket);
            const ql_election_event next = ql_next_election_event(election, &term);
            if (next != QL_NO_EVENT) return next == QL_ELECTED ? "elected" : "lost";
        }
    }

    void add_election_steps() {
        steps["elect"] = [this](const Json& step) -> Json {
            const std::string name = step["name"];
            elections_[step["as"]] =
                ql_elect(service_, name.data(), name.size(), time(step, "ttl"));
            failures_ = step.value("fails", 0);
            return "ok";
        };
        steps["event"] = [this](const Json& step) { return event(step); };
        steps["terms"] = [this](const Json& step) -> Json {
            int terms = 0;
            while (event(step) == "elected" && ++terms <= failures_) {
                EXPECT_EQ(ql_stand_again(elections_.at(step["election"])), 1);
                EXPECT_EQ(event(step), "lost");
            }
            return terms;
        };
        steps["resign"] = [this](const Json& step) {
            return outcome(ql_resign(elections_.at(step["election"])));
        };
        steps["leader"] = [this](const Json& step) -> Json {
            const Ticket ticket = done(ql_observe_leader(service_, text(step, "name"), nullptr));
            return *ql_inspection_of(ticket.get())->holder != '\0';
        };
    }

    void add_job_steps() {
        steps["once"] = [this](const Json& step) -> Json {
            const ql_acquire_options all = options_of(step);
            const Ticket turn =
                done(ql_once(service_, text(step, "job"), time(step, "period"), &all));
            if (ql_must_run(turn.get()) == 0)
                return outcome(turn) == "ok" ? "skipped" : outcome(turn);
            if (all.label != nullptr && label_of(text(step, "job"), false) != all.label)
                return "another label";
            const Json ended = outcome(ql_end_job(turn.get(), step["succeeds"] ? 1 : 0));
            return ended == "ok" ? "ran" : ended;
        };
        steps["history"] = [this](const Json& step) {
            const Ticket ticket = done(ql_job_history(service_, text(step, "job")));
            Json all = Json::array();
            while (const ql_run_record* const record = ql_record_at(ticket.get(), all.size()))
                all.push_back(record->outcome);
            return all;
        };
    }

    void add_table_steps() {
        const auto acquiring = [this](auto start) {
            return [this, start](const Json& step) {
                const std::string name = step["name"];
                const ql_acquire_options all = options_of(step);
                const Ticket ticket =
                    done(start(table_, name.data(), name.size(), step.value("owner", 0U), &all));
                ql_lock_free(ql_take_lock(ticket.get()));
                return outcome(ticket);
            };
        };
        steps["take"] = acquiring(ql_table_acquire);
        steps["enter"] = acquiring(ql_table_enter);
        steps["drop"] = [this](const Json& step) {
            const std::string name = step["name"];
            return outcome(ql_table_release(table_, name.data(), name.size(), 0));
        };
        steps["leave"] = [this](const Json& step) {
            const std::string name = step["name"];
            return outcome(ql_table_leave(table_, name.data(), name.size(), step["owner"],
                                          step.value("shared", false) ? 1 : 0));
        };
    }

    /// Returns the call that ends the work.
    std::function<ql_ticket*()> begin_work(const Json& step) {
        const std::string name = step["name"];
        ql_acquire_options all = options_of(step);
        all.renew = 1;
        if (step["kind"] == "job") {
            const std::shared_ptr<ql_ticket> turn =
                done(ql_once(service_, name.c_str(), 60000, &all));
            EXPECT_EQ(ql_must_run(turn.get()), 1);
            return [turn] { return ql_end_job(turn.get(), 1); };
        }
        if (step["kind"] == "mutex") {
            const std::shared_ptr<ql_table> table(ql_table_new(service_), ql_table_free);
            ql_lock_free(ql_take_lock(
                done(ql_table_enter(table.get(), name.data(), name.size(), 0, &all)).get()));
            return [table, name] {
                return ql_table_leave(table.get(), name.data(), name.size(), 0, 0);
            };
        }
        if (step["kind"] == "term") {
            steps["elect"](step);
            EXPECT_EQ(event({{"election", step["as"]}, {"within", 30000}}), "elected");
            return [its = elections_.at(step["as"])] { return ql_resign(its); };
        }
        EXPECT_EQ(take(ql_acquire(service_, name.c_str(), &all), step), "ok");
        ql_lock* const held = locks_.at(step["as"]);
        EXPECT_EQ(ql_begin_block(held), QL_OK);
        return [held] { return ql_end_block(held); };
    }

    void add_work_steps() {
        steps["work"] = [this](const Json& step) -> Json {
            work_[step["as"]] = begin_work(step);
            return "ok";
        };
        steps["finish"] = [this](const Json& step) {
            const Ticket ticket(work_.at(step["work"])(), ql_ticket_free);
            ql_wait(ticket.get(), -1);  // Its service is freed.
            return outcome(ticket);
        };
    }

    int failures_ = 0;
    std::map<std::string, std::function<ql_ticket*()>> work_;
    ql_service* service_ = nullptr;
    ql_table* table_ = nullptr;
    std::map<std::string, ql_lock*> locks_;
    std::map<std::string, ql_election*> elections_;
};

}  // namespace

std::unique_ptr<ScenarioPlayer> make_c_player() { return std::make_unique<CPlayer>(); }

}  // namespace quorumlock::testing
