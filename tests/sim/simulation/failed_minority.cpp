#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "tests/sim/simulation/call_limits.h"
#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

/// The first `minority_` servers have the key of a rival's attempt. The last ones fail.
class FailedMinority {
  public:
    FailedMinority(std::uint64_t seed, bool telling)
        : minority_(seed / 8 % 3 == 0 ? 2 : 1),
          plan_(draw(seed, minority_)),
          drill_(plan_, telling) {}

    Outcome run() {
        drill_.stage.services[0]->open();
        drill_.pass(kSecond, 2 * kSecond);
        win_bare_majority();
        if (luck_.chance(1, 6)) {
            lose_one_key();
        } else {
            outlast_failure();
        }
        lock_ = Lock();
        return drill_.finish();
    }

  private:
    static constexpr const char* kName = "order";
    static constexpr Nanos kTtl{10 * kSecond};

    static Plan draw(std::uint64_t seed, int minority) {
        Plan plan = Drill::draw_plan(seed, 2 * minority + 1, 1);
        plan.guesses_new_names = seed / 8 % 2 == 0;
        return plan;
    }

    /// Runs the world until the call has ended, which it must do in time, and as expected.
    template <class T>
    Result<T> await(const std::string& what, Time limit, Operation<T> call,
                    std::optional<Errc> expected = {}) {
        const Time end = drill_.now() + limit;
        while (!call.done() && drill_.stage.world.step(end)) {
        }
        Result<T> result = call.done() ? call.get() : Error(Errc::timed_out, "it takes too long");
        if (expected != (result ? std::nullopt : std::optional(result.error().code())))
            drill_.verdict.report("minority",
                                  what + ": " + (result ? "ok" : result.error().to_string()));
        return result;
    }

    void win_bare_majority() {
        LockService& locks = drill_.stage.services[0]->locks();
        // After some new names, a node acquires without a script (rule F9).
        for (int i = luck_.chance(1, 2) ? 12 : 0; i > 0; --i)
            (void)await("an acquire", kSecond, locks.acquire("new" + std::to_string(i)));
        const bool refuses_late = luck_.chance(1, 2);
        for (int i = 0; i < minority_; ++i) {
            drill_.server(i).execute({"SET", kName, std::string(32, 'a'), "PX", "30000"});
            if (refuses_late) drill_.server(i).freeze();
        }
        const AcquireOptions options{
            .ttl = kTtl, .renew = true, .fence = luck_.chance(3, 4), .shared = luck_.chance(1, 4)};
        if (auto won = await("an acquire", kSecond, locks.acquire(kName, options)))
            lock_ = *std::move(won);
        if (luck_.chance(1, 4)) (void)await("a first extension", kSecond, lock_.extend(kTtl));
        if (!refuses_late) return;
        drill_.pass(kMilli, 1'500 * kMilli);
        for (int i = 0; i < minority_; ++i) drill_.server(i).thaw();
        drill_.pass(30 * kMilli, 50 * kMilli);
    }

    /// Another client could now have this vote and those of the rival's servers.
    void lose_one_key() {
        drill_.server(2 * minority_).execute({"DEL", kName});
        (void)await("a release", kSecond, lock_.release(), Errc::not_held);
    }

    void outlast_failure() {
        drill_.stage.at(drill_.now() + luck_.scaled(kMicro, 200 * kMilli), [this] {
            for (int i = 0; i < minority_; ++i) {
                SimServer& server = drill_.server(i);
                const std::string* const value = server.redis().value(kName, server.wall());
                if (value != nullptr && *value == std::string(32, 'a'))
                    server.execute({"DEL", kName});
            }
        });
        pause();
        for (int i = luck_.number(1, minority_); i > 0; --i) fail(minority_ + i);
        pause();
        // After a late reply, the first round may wait 2 s for a silent server (rule T5).
        if (luck_.chance(1, 3)) (void)await("an extension", 3 * kSecond, lock_.extend(kTtl));
        if (luck_.chance(1, 3)) drill_.pass(kTtl.count(), kTtl.count() + kSecond);
        if (!lock_.held()) drill_.verdict.report("minority", "a renewed lock is lost");
        (void)await("a release", 150 * kMilli,
                    luck_.chance(1, 2) ? lock_.release() : detail::end_block(lock_));
    }

    void pause() { drill_.pass(0, luck_.scaled(kMicro, 300 * kMilli)); }

    void fail(int index) {
        const int how = luck_.number(0, 3);
        drill_.announce("node " + std::to_string(index) + " fails in way " + std::to_string(how));
        SimServer& server = drill_.server(index);
        if (how == 0) server.freeze();
        if (how == 1) drill_.stage.network.path(0, index).blocked = {1, 1};
        if (how >= 2) server.crash(/*host=*/false);
        if (how == 3) server.start_again(/*keep_data=*/false);
    }

    const int minority_;
    const Plan plan_;
    Drill drill_;
    Random& luck_ = drill_.luck;
    Lock lock_;
};

}  // namespace

Outcome run_failed_minority(std::uint64_t seed, bool telling) {
    return FailedMinority(seed, telling).run();
}

}  // namespace quorumlock::sim
