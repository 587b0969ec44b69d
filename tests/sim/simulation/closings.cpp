#include "tests/sim/simulation/closings.h"

#include <array>
#include <deque>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "lib/env/system.h"
#include "lib/service/handles/lingering.h"
#include "lib/service/handles/service_ref.h"
#include "tests/sim/record/entry.h"
#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class Closings {
  public:
    Closings(std::uint64_t seed, bool telling) : plan_(draw_plan(seed)), drill_(plan_, telling) {}

    Outcome run() {
        set_password("first");
        for (const auto& service : stage_.services)
            start(programs_.emplace_back(Program{*service}));
        stage_.run_until(kBegin, &drill_.verdict);
        strike();
        // A client may use a provided password for a second, and backs off if that is refused.
        if (password_expires_) stage_.at(kBegin + length_ / 3, [this] { set_password("second"); });
        stage_.run_until(kBegin + length_, &drill_.verdict);
        restore();
        stage_.run_until(kBegin + 20 * kSecond, &drill_.verdict);
        for (const Program& each : programs_) {
            demand(each, each.open_closes == 0 || each.service.process().dead(), "deadlines",
                   "a close has not returned");
        }
        over_ = true;
        for (Program& each : programs_) {
            each.locks.clear();
            each.state.reset();
        }
        return drill_.finish();
    }

  private:
    using Kind = detail::Closing::Kind;
    using Use = detail::Use;
    enum class Trouble : std::uint8_t { none, disconnect, stall, minority };

    static constexpr int kPrograms = 6;
    /// The first programs are scripts: one block or dropped lock, and then a close, a destructor or
    /// an exit.
    static constexpr int kScripts = 2;
    static constexpr Time kBegin = kSecond;
    static constexpr Time kLongTtl = 30 * kSecond;
    static constexpr Time kSlack = 50 * kMilli;

    struct Held {
        Lock lock;
        std::string name, token;
        Use use = Use::handle;
        bool is_plain = false;  ///< It has a long TTL, is exclusive, and is not kept at an exit.
        bool has_ended = false;
    };
    struct Program {
        SimService& service;
        std::shared_ptr<detail::ServiceState> state{};
        std::deque<Held> locks{};
        int closes = 0, open_closes = 0;
        std::optional<Time> silent_from{};  ///< Its queued events have been delivered by then.
    };
    struct Logger final : Observer {
        explicit Logger(std::function<void()> function) : write(std::move(function)) {}
        void on_gauges(const Gauges&) override { write(); }
        void on_notice(const NoticeEvent&) override { write(); }
        std::function<void()> write;
    };

    Plan draw_plan(std::uint64_t seed) {
        Random random(seed, Luck::drill, 23);
        Plan plan = Drill::draw_plan(seed, random.pick(std::array{1, 3}), kPrograms);
        has_password_ = random.chance(1, 2);
        int index = 0;
        for (ProcessPlan& process : plan.processes) {
            ServiceOptions& options = process.options;
            if (has_password_) options.password_provider = provider_of(index);
            if (random.chance(1, 2))
                options.observer = std::make_shared<Logger>([this, index] { on_called(index); });
            if (index < kScripts && random.chance(1, 4)) options.drain_timeout = Nanos(8 * kSecond);
            if (index++ < kScripts) continue;
            if (random.chance(1, 3))
                options.drain_timeout = Nanos(random.scaled(100 * kMilli, 6 * kSecond));
            if (random.chance(1, 16)) options.drain_timeout = {};
            if (random.chance(1, 8)) options.outage_grace = {};
            if (random.chance(1, 8)) options.node_timeout = Nanos(300 * kMilli);
        }
        return plan;
    }

    PasswordProvider provider_of(int process) {
        return [this, process](std::string_view node) {
            Entry::note(*stage_.processes[static_cast<std::size_t>(process)],
                        "provides the password of", node);
            on_called(process);
            return Result<std::string>(password_);
        };
    }

    void on_called(int process) {
        const Program& its = programs_[static_cast<std::size_t>(process)];
        demand(its, over_ || !its.silent_from || drill_.now() < *its.silent_from, "answers",
               "the exit calls a function that the program may have destroyed");
    }
    static bool has_drain_timeout(const Program& its) {
        return its.service.options().drain_timeout != kDrainWhileServersReply;
    }
    static bool was_paused(const Program& its) { return its.service.process().asleep_until() != 0; }

    void demand(const Program& its, bool holds, const char* checker, const char* otherwise) {
        if (!holds) drill_.verdict.report(checker, its.service.process().name() + ": " + otherwise);
    }
    bool is_on_servers(const Held& held) const {
        return stage_.tally.is_on_servers(held.name, held.token);
    }

    /// A paused process acts when it resumes, and one that has exited never does.
    void at(Program& its, Time when, const std::function<void()>& action) {
        stage_.at(when, [this, &its, action] {
            const SimProcess& process = its.service.process();
            if (process.asleep_until() > drill_.now())
                return at(its, process.asleep_until(), action);
            if (!process.dead()) action();
        });
    }
    Time some_time() { return kBegin - 50 * kMilli + luck_.scaled(25 * kMilli, 7 * kSecond); }

    // ---- the servers ----

    void set_password(const char* password) {
        if (!has_password_) return;
        password_ = password;
        for (const auto& server : stage_.servers) server->redis().state.password = password;
    }

    void strike() {
        drill_.announce("trouble " + std::to_string(static_cast<int>(trouble_)) + " begins");
        if (trouble_ == Trouble::minority) drill_.server(0).freeze();
        for (const auto& server : stage_.servers) {
            if (trouble_ == Trouble::stall) server->freeze();
            if (trouble_ != Trouble::disconnect) continue;
            stage_.network.add_address(Stage::address_of(server->index()), 6379, nullptr, false);
        }
        if (trouble_ != Trouble::disconnect) return;
        for (const auto& link : stage_.network.links()) {
            if (link->has_client()) link->break_for_client(kMilli);
        }
    }

    void restore() {
        drill_.announce("the servers are back");
        for (const auto& server : stage_.servers) {
            if (server->frozen()) server->thaw();
            stage_.network.add_address(Stage::address_of(server->index()), 6379, server.get(),
                                       false);
        }
    }

    // ---- the programs ----

    void start(Program& its) {
        its.service.open();
        its.state = detail::ServiceState::of(its.service.locks());
        if (its.service.process().index() < kScripts) return run_script(its);
        for (int i = luck_.number(0, 3); i > 0; --i) acquire(its);
        for (int i = luck_.number(0, 2); i > 0; --i) at(its, some_time(), [&] { call(its); });
        for (int i = luck_.number(1, 3); i > 0; --i) {
            const bool while_connecting = luck_.chance(1, 16);
            at(its, while_connecting ? luck_.scaled(kMicro, 50 * kMilli) : some_time(),
               [&] { close(its); });
        }
        if (luck_.chance(1, 6)) at(its, some_time(), [&] { pause(its); });
    }

    void pause(Program& its) {
        Entry::note(its.service.process(), "is paused");
        its.service.process().pause(drill_.now() + luck_.between(2 * kSecond, 7 * kSecond));
    }

    template <class Then>
    void acquire(Program& its, const AcquireOptions& options, Then then) {
        const std::string name = "r" + std::to_string(++names_);
        its.service.locks().acquire(name, options).then([=, this, &its](Result<Lock> lock) {
            if (!lock || over_) return;
            std::string token(lock->token());
            then(its.locks.emplace_back(Held{*std::move(lock), name, std::move(token)}));
        });
    }

    void run_script(Program& its) {
        acquire(its, {}, [this, &its](Held& held) {
            (void)detail::begin_block(held.lock);
            const Time end = kBegin + luck_.scaled(20 * kMilli, kSecond);
            at(its, end, [this, &its, &held] {
                if (luck_.chance(1, 3)) {
                    if (drill_.now() % 2 == 0) (void)held.lock.release();  // Nobody awaits it.
                    held.lock = Lock();
                    // Outside a callback, a destructor would block the whole simulation.
                    return await(its, flush(its, detail::Flush::poll), [this, &its, &held] {
                        end_script(its, held, /*has_dropped=*/true);
                    });
                }
                detail::end_block(held.lock).then([this, &its, &held](const Result<void>&) {
                    end_script(its, held, /*has_dropped=*/false);
                });
            });
            if (luck_.chance(1, 2)) at(its, end + 200 * kMilli, [this, &its] { pause(its); });
        });
    }

    void end_script(Program& its, Held& held, bool has_dropped) {
        if (over_) return;
        const bool closes = luck_.chance(1, 3);
        const bool is_stall = trouble_ == Trouble::stall || trouble_ == Trouble::minority;
        // Only a close calls the password provider, because the program may have destroyed it.
        bool can_release = length_ <= 3 * kSecond && (closes || !password_expires_);
        if (has_dropped && is_stall) can_release = false;  // The server executes it later.
        const auto judge = [=, this, &its, &held] {
            if (over_) return;
            const bool was_cut_short = has_drain_timeout(its) && was_paused(its);
            demand(its, !can_release || was_cut_short || !is_on_servers(held), "leftovers",
                   "a script leaves its lock");
            its.service.exit();
        };
        if (closes) return await(its, its.service.locks().close(), judge);
        if (trouble_ == Trouble::disconnect && drill_.now() < kBegin + length_)
            its.silent_from = drill_.now() + kSlack;
        if (!has_dropped && luck_.chance(1, 2))
            return await(its, flush(its, detail::Flush::at_exit), judge);
        its.state->when_closed(judge);
        its.service.abandon();
    }

    void acquire(Program& its) {
        AcquireOptions options;
        options.ttl = Nanos(luck_.chance(3, 4) ? kLongTtl : luck_.scaled(kSecond, 5 * kSecond));
        options.renew = luck_.chance(1, 2);
        options.shared = luck_.chance(1, 6);
        acquire(its, options, [this, &its, options](Held& held) {
            held.is_plain = options.ttl == Nanos(kLongTtl) && !options.shared && its.closes == 0;
            held.use = luck_.pick(std::array{Use::handle, Use::work, Use::work, Use::until_expiry});
            if (held.use != Use::handle) detail::ServiceRef::set_use(held.lock, held.use);
            if (luck_.chance(1, 6)) {
                held.is_plain = false;
                detail::ServiceRef::keep_at_exit(held.lock, Nanos(luck_.scaled(kSecond, kMinute)));
            }
            if (luck_.chance(1, 3)) at(its, some_time(), [this, &held] { use(held); });
            if (luck_.chance(3, 4)) at(its, some_time(), [this, &its, &held] { end(its, held); });
        });
    }

    void use(Held& held) {
        held.is_plain = false;
        (void)(luck_.chance(1, 2) ? held.lock.downgrade() : held.lock.extend(Nanos(kLongTtl)));
    }

    void end(Program& its, Held& held) {
        const int way = luck_.number(0, 7);
        Entry::note(its.service.process(), "ends", held.name, "in way", way, "held",
                    held.lock.held());
        held.has_ended = true;
        if (way == 0) (void)held.lock.release();
        if (way == 1) (void)held.lock.release_after(Nanos(luck_.scaled(kMilli, 5 * kSecond)));
        if (way == 2) held.lock.detach();
        if (way == 3 && its.service.is_open())
            return (void)its.service.locks().release(held.name, held.token);
        if (way == 4 || way == 5) {
            const std::stop_source cancelled;
            detail::end_block(held.lock, cancelled.get_token()).then([](const Result<void>&) {});
            if (way == 5)
                at(its, some_time(), [stop = cancelled]() mutable { stop.request_stop(); });
        }
        held.lock = Lock();
    }

    /// A call that may be open during a close, or may come after it.
    void call(Program& its) {
        if (!its.service.is_open()) return;
        LockService& locks = its.service.locks();
        const auto ignore = [](const auto& result) { (void)result.has_value(); };
        const int kind = luck_.number(0, 3);
        if (kind == 0) locks.try_acquire("other").then(ignore);
        if (kind == 1) locks.acquire("r3", {.wait = Nanos(2 * kSecond)}).then(ignore);
        if (kind == 2) locks.inspect("r3").then(ignore);
        if (kind == 3) detail::ServiceRef(locks).await_releases(Nanos(kSecond)).then(ignore);
    }

    // ---- closing ----

    void await(
        Program& its, Operation<void> closing, std::function<void()> then = [] {}) {
        ++its.open_closes;
        closing.then([this, &its, then = std::move(then)](const Result<void>&) {
            --its.open_closes;
            if (!over_) then();
        });
    }

    static Operation<void> flush(Program& its, detail::Flush how) {
        return detail::ServiceState::flush(its.state, how);
    }

    void close(Program& its) {
        constexpr int kKinds = static_cast<int>(Kind::out_of_memory) + 1;
        const int way = luck_.number(0, kKinds + 2);
        Entry::note(its.service.process(), "closes in way", way);
        if (way == kKinds) return await(its, flush(its, detail::Flush::by_user));
        ++its.closes;
        if (way == kKinds + 1) return its.service.abandon();
        if (way == kKinds + 2) return exit(its);
        const auto kind = static_cast<Kind>(way);
        const auto judge = [this, &its, kind] { check_locks(its, kind); };
        if (kind == Kind::out_of_memory) {
            its.state->post([&core = its.state->core()] { core.on_out_of_memory(); });
            return at(its, drill_.now() + 100 * kMilli, judge);
        }
        if (kind == Kind::now && its.service.is_open())
            return await(its, its.service.locks().close_now(), judge);
        if (kind != Kind::shutdown)
            return await(its, detail::ServiceState::close(its.state, {kind}), judge);
        if (!its.service.is_open()) return;
        await(its, its.service.locks().shutdown(Nanos(luck_.scaled(50 * kMilli, 6 * kSecond))),
              judge);
    }

    /// The exit handler runs first, then the destructor of a static service, and the library's
    /// last.
    void exit(Program& its) {
        const Time limit =
            drill_.now() + its.service.options().drain_timeout.count() * 102 / 100 + kSlack;
        const auto judge = [this, &its, limit] {
            const bool is_limited = has_drain_timeout(its) && !was_paused(its) && its.closes == 1;
            demand(its, !is_limited || drill_.now() <= limit, "deadlines",
                   "an exit outlasts its drain_timeout");
            its.service.exit();
        };
        await(its, flush(its, detail::Flush::at_exit), [this, &its, judge] {
            if (luck_.chance(2, 3)) its.service.abandon();
            const detail::Closing how{Kind::at_exit, luck_.chance(1, 2) ? env::thread_tag() : 0};
            // By then the loop has begun the destructor's close.
            await(its, flush(its, detail::Flush::poll),
                  [=, this, &its] { await(its, detail::end_lingering(its.state, how), judge); });
        });
    }

    void check_locks(Program& its, Kind kind) {
        if (its.closes > 1 || detail::Closing{kind}.exits()) return;
        const bool is_confirmed = trouble_ == Trouble::none && !was_paused(its) &&
                                  its.service.options().drain_timeout > Nanos{0};
        for (const Held& held : its.locks) {
            if (!held.is_plain || held.has_ended) continue;
            const bool stays = held.use == Use::until_expiry || kind == Kind::out_of_memory ||
                               kind == Kind::by_user || kind == Kind::by_host ||
                               kind == Kind::shutdown ||
                               (held.use == Use::work && kind != Kind::now);
            demand(its, !stays || is_on_servers(held), "exclusion",
                   "a close releases a lock that may be in use");
            demand(its, stays || !is_confirmed || !is_on_servers(held), "leftovers",
                   "a close leaves a lock that nobody uses");
        }
    }

    bool has_password_ = false;
    std::string password_;
    const Plan plan_;
    Drill drill_;
    Stage& stage_ = drill_.stage;
    Random& luck_ = drill_.luck;
    const Trouble trouble_ =
        luck_.pick(std::array{Trouble::none, Trouble::disconnect, Trouble::disconnect,
                              Trouble::disconnect, Trouble::stall, Trouble::minority});
    const Time length_ = luck_.scaled(500 * kMilli, 7 * kSecond);
    const bool password_expires_ = has_password_ && luck_.chance(2, 3);
    std::deque<Program> programs_;
    int names_ = 0;
    bool over_ = false;
};

}  // namespace

Outcome run_closings(std::uint64_t seed, bool telling) { return Closings(seed, telling).run(); }

}  // namespace quorumlock::sim
