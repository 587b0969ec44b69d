// Makes the record of a benchmark run in virtual time: a workload meets three modelled servers.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "tools/cli/bench/server_log.h"

namespace quorumlock::cli::bench_model {

/// All times of a model are in milliseconds.
constexpr std::int64_t ms(double millis) { return static_cast<std::int64_t>(millis * 1e6); }
constexpr double kLength = 10'000;

struct Period {
    double from = 0, until = 0;
    CauseClass why = CauseClass::none;
    bool has(std::int64_t time) const { return time >= ms(from) && time < ms(until); }
};

inline std::vector<Period> repeated(int count, double every, double length) {
    std::vector<Period> all;
    for (int i = 1; i <= count; ++i) all.push_back({i * every + 17, i * every + 17 + length});
    return all;
}

struct Server {
    double round_trip = 2;
    std::vector<Period> frozen{};
    std::vector<Period> not_ready{};  ///< Its node reports these.
    std::vector<Period> erring{};     ///< It replies to acquires with an error.
    std::vector<Period> lagging{};    ///< Each reply takes 80 ms more.
};

struct World {
    Server a{}, b{}, c{};
    std::vector<Period> client_paused{};
};

struct Workload {
    const char* name = "";
    int workers = 1;
    double rate = 0;
    double hold = 0;         ///< Between an acquire and its release.
    bool contended = false;  ///< Each worker waits for the one before.
};

class Run {
  public:
    Run(const World& world, const Workload& workload)
        : servers_{world.a, world.b, world.c}, paused_(world.client_paused), workload_(workload) {
        counted_.from = 0;
        record_.servers.resize(servers_.size());
        for (std::size_t i = 0; i < servers_.size(); ++i) {
            record_.servers[i].name = std::string(1, static_cast<char>('a' + i));
            ServerLog& log = logs_.emplace_back(record_.servers[i], counted_, pauses_);
            log.on_round_trip(ms(servers_[i].round_trip));
            for (const Period& period : servers_[i].not_ready) {
                at(ms(period.from), [this, &log, why = period.why] {
                    log.on_state(now_, false, true, {why, "why"});
                });
                at(ms(period.until), [this, &log] { log.on_state(now_, true, true, {}); });
            }
        }
    }

    BenchRecord record() {
        tick();
        for (int i = 0; workload_.rate == 0 && i < workload_.workers; ++i) begin_cycle(0);
        for (int i = 0; i < workload_.rate * kLength / 1000; ++i) {
            const std::int64_t due = ms(i * 1000 / workload_.rate);
            at(due, [this, due] { begin_cycle(due); });
        }
        while (!events_.empty()) {
            auto event = events_.extract(events_.begin());
            now_ = event.key();
            event.mapped()();
        }
        for (ServerLog& log : logs_) log.finish(now_);
        record_.settle(now_);
        record_.length = now_;
        record_.pace.rate = workload_.rate;
        pauses_.stop();
        pauses_.move_to(record_, 0, now_);
        return std::move(record_);
    }

  private:
    static std::int64_t after(const std::vector<Period>& periods, std::int64_t time) {
        for (const Period& period : periods) time = period.has(time) ? ms(period.until) : time;
        return time;
    }
    static CauseClass why(const std::vector<Period>& periods, std::int64_t time) {
        for (const Period& period : periods) {
            if (period.has(time)) return period.why;
        }
        return CauseClass::none;
    }
    void at(std::int64_t time, std::function<void()> event) {
        events_.emplace(after(paused_, time), std::move(event));
    }
    void tick() {
        pauses_.tick(now_, 0);
        if (now_ >= ms(kLength)) return pauses_.stop();
        at(now_ + PauseLog::kTick, [this] { tick(); });
    }

    /// Calls `done` when a majority has granted or failed.
    void round(NodeStep step, const std::function<void(bool)>& done) {
        const auto votes = std::make_shared<std::map<bool, int>>();
        for (std::size_t i = 0; i < servers_.size(); ++i) {
            const Server& server = servers_[i];
            Cause cause{why(server.not_ready, now_), "why"};
            const bool sent = cause.kind == CauseClass::none;
            if (sent && step == NodeStep::acquire) cause.kind = why(server.erring, now_);
            const bool lags = after(server.lagging, now_) != now_;
            const std::int64_t reply =
                after(server.frozen, now_) + ms(server.round_trip + (lags ? 80 : 0));
            logs_[i].on_ask(now_);
            at(sent ? reply : now_, [this, i, step, done, votes, cause, asked = now_] {
                const bool granted = cause.kind == CauseClass::none;
                logs_[i].on_answer(asked, now_, step,
                                   granted ? NodeVote::granted : NodeVote::failed, &cause);
                if (++(*votes)[granted] == 2) done(granted);
            });
        }
    }

    void begin_cycle(std::int64_t started) {
        waiting_.push_back(started);
        start_waiting();
    }
    void start_waiting() {
        if (waiting_.empty() || active_ == (workload_.contended ? 1 : workload_.workers)) return;
        ++active_;
        const std::int64_t started = waiting_.front();
        waiting_.pop_front();
        if (workload_.rate > 0) record_.pace.late = now_ - started;
        if (workload_.rate > 0 && !waiting_.empty()) record_.pace.busy_workers = workload_.workers;
        round(NodeStep::acquire, [this, started](bool granted) {
            if (!granted) return end_cycle({started, now_, now_, now_, false}, false);
            at(now_ + ms(workload_.hold), [this, times = CycleTimes{started, now_}] {
                round(NodeStep::release, [this, times, left = now_](bool well) {
                    end_cycle({times.started, times.granted, left, now_}, well);
                });
            });
        });
    }
    void end_cycle(const CycleTimes& times, bool well) {
        record_.add(times, well);
        --active_;
        start_waiting();
        if (workload_.rate > 0 || now_ >= ms(kLength)) return;
        at(now_ + ms(well ? 0 : 10), [this] { begin_cycle(now_); });
    }

    const std::vector<Server> servers_;
    const std::vector<Period> paused_;
    const Workload workload_;
    BenchRecord record_;
    CountedTime counted_;
    PauseLog pauses_;
    std::deque<ServerLog> logs_;
    std::multimap<std::int64_t, std::function<void()>> events_;
    std::deque<std::int64_t> waiting_;
    std::int64_t now_ = 0;
    int active_ = 0;
};

}  // namespace quorumlock::cli::bench_model
