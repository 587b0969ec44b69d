// A lock is on a bare majority, and a failover loses one of its keys. Its holder has detached it,
// and all programs start afterwards. A seed draws their calls, and the distance of the servers that
// still have the key. At last, a program starts far away from servers that were all promoted long
// ago. Rules G10 and N23.
#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class PromotionDrill {
  public:
    PromotionDrill(std::uint64_t seed, bool telling) : plan_(draw(seed)), drill_(plan_, telling) {
        drill_.stage.on_request = [this](SimServer& server, const auto& /*words*/) {
            if (server.index() == kPromoted) ++requests_;
        };
    }

    Outcome run() {
        for (int node = 0; node < plan_.quorum(); ++node) set_key(node, "held");
        promote(kPromoted);
        for (int process = 0; process < kProcesses - 1; ++process) is_refused(process);
        waiter_follows_the_release();
        rivals_have_a_winner();
        set_key(kPromoted, "missed");
        is_granted(0, "missed", "a release that the failover missed");
        drill_.pass(80 * kSecond, 80 * kSecond);
        drill_.server(1).freeze();
        is_granted(0, "stalled", "a frozen server");
        drill_.server(1).thaw();
        set_key(1, "leftover");
        drill_.stage.services.at(kProcesses - 1)->open();
        is_granted(kProcesses - 1, "leftover", "a leftover key, long after the failover");
        distant_program_gets_a_lock();
        return drill_.finish();
    }

  private:
    static constexpr int kProcesses = 5;
    static constexpr int kDistant = kProcesses;  ///< One more process.
    static constexpr int kPromoted = 0;
    /// Its result is empty while the call is open.
    using Call = std::optional<Result<std::vector<Lock>>>;

    static Plan draw(std::uint64_t seed) {
        Random random(seed, Luck::drill, 2);
        Plan plan = Drill::draw_plan(seed, random.pick(std::array{3, 3, 5}), kProcesses + 1);
        const bool polls = random.chance(1, 4);
        const bool is_far = random.chance(1, 2);
        for (NodePlan& node : plan.nodes) node.no_tracking = polls;
        for (int node = 1; is_far && node < plan.quorum(); ++node)
            plan.nodes.at(node).base = 60 * kMilli;
        return plan;
    }

    /// Sets the lock of this name, and the first slot of its semaphore.
    void set_key(int node, const std::string& name) {
        for (const std::string& key : {name, "{" + name + "}:0"})
            drill_.server(node).execute({"SET", key, std::string(32, 'a'), "PX", "60000"});
    }

    void promote(int node) {
        drill_.announce("node " + std::to_string(node) + " is replaced by an empty replica");
        drill_.server(node).redis().state.readonly = true;
        drill_.server(node).sync();
        drill_.server(node).redis().promote();
    }

    LockService& locks(int process) { return drill_.stage.services.at(process)->locks(); }

    /// Asks for the lock, or for both slots of the semaphore.
    void begin(Call& call, int process, const std::string& name, const AcquireOptions& options) {
        const bool slots = !options.shared && luck_.chance(1, 3);
        auto asked = slots ? locks(process).acquire_slots(name, 2, 2, options)
                           : locks(process).acquire_all({name}, options);
        asked.then([&call](Result<std::vector<Lock>> result) { call = std::move(result); });
    }

    void await(const Call& call) {
        while (!call && drill_.stage.world.step(kNever)) {
        }
    }

    void is_refused(int process) {
        drill_.stage.services.at(process)->open();
        const Time wait = luck_.chance(1, 3) ? 0 : luck_.between(2 * kSecond, 4 * kSecond);
        const int before = requests_;
        Call call;
        begin(call, process, "held",
              {.wait = Nanos(wait), .fence = luck_.chance(2, 3), .shared = luck_.chance(1, 4)});
        await(call);
        if (*call) return drill_.verdict.report("exclusion", "a new program gets the held lock");
        if (call->error().code() != Errc::contended)
            drill_.verdict.report("answers", call->error().to_string());
        // An attempt and its undo take a few commands. A semaphore's waiter also surveys.
        if (const int sent = requests_ - before; sent > 400 + 400 * wait / kSecond)
            drill_.verdict.report("retries", std::to_string(sent) + " commands for one call");
    }

    void waiter_follows_the_release() {
        Call call;
        begin(call, 0, "held", {.wait = std::chrono::seconds(20)});
        drill_.pass(kSecond, 2 * kSecond);
        if (call)
            return drill_.verdict.report("exclusion", "a waiter does not wait for the holder");
        for (int node = 1; node < plan_.quorum(); ++node)
            drill_.server(node).execute({"DEL", "held", "{held}:0"});
        const Time released = drill_.now();
        await(call);
        if (!*call || drill_.now() - released > 1'500 * kMilli)
            drill_.verdict.report("progress", "the waiter misses the release");
    }

    void rivals_have_a_winner() {
        for (int round = 0; round < 10; ++round) {
            const std::string name = "free" + std::to_string(round);
            std::array<Call, kProcesses - 1> calls;
            const int rivals = luck_.number(2, kProcesses - 1);
            for (int process = 0; process < rivals; ++process) {
                locks(process).acquire_all({name}).then(
                    [&call = calls.at(process)](auto result) { call = std::move(result); });
            }
            int winners = 0;
            for (int process = 0; process < rivals; ++process) {
                await(calls.at(process));
                winners += *calls.at(process) ? 1 : 0;
            }
            if (winners != 1)
                drill_.verdict.report("splits", std::to_string(winners) + " rivals have won");
        }
    }

    void is_granted(int process, const std::string& name, const std::string& beside) {
        Call call;
        locks(process).acquire_all({name}).then([&call](auto result) { call = std::move(result); });
        await(call);
        if (*call) return;
        drill_.verdict.report("progress", beside + " stops a try: " + call->error().to_string());
    }

    /// A connect and a handshake take two round trips. If these fit into connect_timeout, a try
    /// succeeds on servers that were never promoted, and so it must on these.
    void distant_program_gets_a_lock() {
        for (int node = 1; node < static_cast<int>(plan_.nodes.size()); ++node) promote(node);
        drill_.pass(2 * kMinute, 2 * kMinute);
        const Time limit = ServiceOptions{}.connect_timeout.count();
        const Time round_trip = luck_.between(limit * 3 / 10, limit * 9 / 10);
        drill_.announce("a program starts with a round trip of " + text_of(round_trip));
        for (int node = 0; node < static_cast<int>(plan_.nodes.size()); ++node) {
            Path& path = drill_.stage.network.path(kDistant, node);
            path.base = round_trip / 2;
            path.jitter = kMilli;
        }
        drill_.stage.services.at(kDistant)->open();
        const Time wait = round_trip < limit * 45 / 100 ? 0 : 10 * kSecond;
        Call call;
        begin(call, kDistant, "distant", {.wait = Nanos(wait)});
        await(call);
        if (!*call) drill_.verdict.report("progress", "far away: " + call->error().to_string());
    }

    const Plan plan_;
    Drill drill_;
    Random& luck_ = drill_.luck;
    int requests_ = 0;
};

}  // namespace

Outcome run_promotion_drill(std::uint64_t seed, bool telling) {
    return PromotionDrill(seed, telling).run();
}

}  // namespace quorumlock::sim
