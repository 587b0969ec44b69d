// The only server restarts or fails over, and two programs connect, lock and restore in every
// order. They decide with next_mark(). Rules G7, G10 and G11.
//
// One tick is as long as a former primary may still grant locks, and a probation ends with the next
// one. A lock and a quarantine last two ticks. The model leaves out clocks that differ, fencing
// counters, and the end of a quarantine by an operator.
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "lib/base/bounds.h"
#include "lib/protocol/server_mark.h"
#include "tests/model/walk.h"

namespace quorumlock::model {
namespace {

using protocol::ServerMark;

enum class Fault : std::uint8_t { none, empty_restart, old_snapshot, lossy_failover };

struct MarkRules {
    Fault fault = Fault::none;
    std::uint8_t faults = 1;
    /// A program that has used the former server runs on, and connects within the probation.
    bool has_witness = false;
    bool is_impatient = false;     ///< A program may go ahead of the probation.
    bool allows_overlaps = false;  ///< Only a restored lock must have had no other holder.
    bool former_primary_grants = false;
    bool holders_continue = true;  ///< If not, a quarantined server renews nothing, as with strict.
    bool loses_marks = false;      ///< A process may lose its own mark, as in an eviction.
    bool has_onlooker = false;     ///< A program that takes no lock has a tiny max_ttl.
    // Mistakes:
    bool has_memos = true;
    bool keeps_old_losses = true;
    bool has_probation = true;
    bool compares = true;
    bool heeds_grants = true;
    bool adds_time_for_former_primary = true;
};

class MarkWorld {
  public:
    static constexpr bool kMayStopAnywhere = true;

    explicit MarkWorld(const MarkRules& rules) : rules_(rules) {}

    std::span<std::byte> state() noexcept { return std::as_writable_bytes(std::span(&now_, 1)); }

    std::vector<Move> moves() const {
        std::vector<Move> open;
        if (now_.time < kLastTick && !awaits_witness()) open.push_back({0, kTicks});
        const bool may_fail = now_.process <= rules_.faults && rules_.fault != Fault::none;
        const bool keeps_data = rules_.fault != Fault::empty_restart;
        if (may_fail && keeps_data && now_.data.mark.process != 0) open.push_back({0, kSaves});
        if (may_fail && (!keeps_data || now_.copy.mark.process != 0) &&
            now_.former_until <= now_.time)
            open.push_back({0, kFails});
        if (rules_.loses_marks && now_.process > 1 && now_.data.mark.process == now_.process)
            open.push_back({0, kLosesMark});
        if (rules_.has_onlooker && now_.process > 1) open.push_back({0, kLooks});
        for (std::uint8_t who = 0; who < 2; ++who) {
            const Program& its = now_.programs.at(who);
            if (its.phase == Phase::away) open.push_back({who, kReads});
            if (its.phase == Phase::has_read) open.push_back({who, kWrites});
            if (its.phase == Phase::has_read && rules_.is_impatient)
                open.push_back({who, kGoesAhead});
            if (its.used != 0 && (who == 1 || !rules_.has_witness)) open.push_back({who, kExits});
            if (its.phase != Phase::ready) continue;
            if (its.used != now_.process) open.push_back({who, kNotices});
            if (its.used != now_.process && now_.time >= now_.former_until) continue;
            open.push_back({who, holds(its) && its.has_handle ? kRenews : kAcquires});
            if (holds(its) && its.has_handle) open.push_back({who, kReleases});
        }
        return open;
    }

    void make(Move move) {
        Program& its = now_.programs.at(move.actor);
        if (move.choice == kTicks) tick();
        if (move.choice == kSaves) now_.copy = now_.data;
        if (move.choice == kFails) fail();
        if (move.choice == kLosesMark) now_.data.mark = {};
        if (move.choice == kLooks) look();
        if (move.choice == kNotices) its.phase = Phase::away;
        if (move.choice == kExits) its = {.valid_until = its.valid_until};
        if (move.choice == kAcquires) acquire(move.actor);
        if (move.choice == kRenews) renew(move.actor);
        if (move.choice == kReleases) release(move.actor);
        if (move.choice == kWrites || move.choice == kGoesAhead)
            write(its, move.choice == kGoesAhead);
        if (move.choice == kReads) {
            its.phase = Phase::has_read;
            its.read = now_.data.mark;
        }
    }

    std::string violation() const {
        if (holds(now_.programs[0]) && holds(now_.programs[1]) && !rules_.allows_overlaps)
            return "two programs hold the lock";
        if (now_.has_hidden_gap) return "a lock is restored after another holder";
        if (now_.process == 1 && now_.data.mark.state >= ServerMark::State::restart)
            return "a healthy server is quarantined";
        return "";
    }

    static std::string describe(Move move) {
        constexpr std::array<const char*, kActs> kWords{"time passes",
                                                        "the data is copied",
                                                        "the server fails",
                                                        "the mark is deleted",
                                                        "the onlooker connects",
                                                        " reads the mark",
                                                        " writes the mark",
                                                        " goes ahead",
                                                        " loses its connection",
                                                        " exits",
                                                        " asks for the lock",
                                                        " renews or restores",
                                                        " releases"};
        const std::string who = move.choice < kReads ? "" : move.actor == 0 ? "A" : "B";
        return who + kWords.at(move.choice);
    }

  private:
    enum Act : std::uint8_t {
        kTicks,
        kSaves,
        kFails,
        kLosesMark,
        kLooks,
        kReads,
        kWrites,
        kGoesAhead,
        kNotices,
        kExits,
        kAcquires,
        kRenews,
        kReleases,
        kActs
    };
    static constexpr Nanos kTick = kCutOffPrimaryGrants;
    static constexpr std::uint8_t kTtl = 2, kLastTick = 6;

    struct Mark {
        std::uint8_t process = 0;  ///< 0: there is no mark.
        ServerMark::State state{};
        std::uint8_t since = 0;
        bool granted = false;
        bool has_earlier = false;  ///< A restart, at the start of the process.
        bool operator==(const Mark&) const = default;
    };
    struct Data {
        Mark mark{};
        std::uint8_t owner = 0, expires = 0;
    };
    enum class Phase : std::uint8_t { away, has_read, ready };
    struct Program {
        Phase phase = Phase::away;
        Mark read{};
        std::uint8_t used = 0;     ///< The process that has its vote, or had it last.
        std::uint8_t used_at = 0;  ///< When that last granted something.
        std::uint8_t quarantine_end = 0;
        std::uint8_t valid_until = 0;
        bool may_restore = false, has_handle = false;
        bool was_passed = false;  ///< The other program has got the lock since.
    };
    struct State {
        std::uint8_t time = 0, process = 1, started = 0;
        std::uint8_t former_until = 0;  ///< The former primary grants locks until then.
        bool has_lost = false, is_over = false, has_hidden_gap = false;
        Data data{}, copy{}, former{};
        std::array<Program, 2> programs{};
    };

    bool holds(const Program& its) const { return now_.time < its.valid_until; }

    bool awaits_witness() const {
        const Program& witness = now_.programs[0];
        return rules_.has_witness && now_.process > 1 && witness.used != now_.process &&
               now_.data.mark.process == now_.process &&
               now_.data.mark.state == ServerMark::State::probation;
    }

    void tick() {
        ++now_.time;
        end_handshakes();  // One that takes this long is repeated.
    }

    void end_handshakes() {
        for (Program& its : now_.programs) {
            if (its.phase != Phase::has_read) continue;
            its.phase = Phase::away;
            its.read = {};
        }
    }

    void fail() {
        // The witness must know the server that fails.
        if (rules_.has_witness && now_.programs[0].used != now_.process) return;
        if (rules_.former_primary_grants) {
            now_.former = now_.data;
            now_.former_until = now_.time + 2;  // It grants in this tick, and at the next one.
        }
        now_.data = rules_.fault == Fault::empty_restart ? Data{} : now_.copy;
        ++now_.process;
        now_.started = now_.time;
        now_.has_lost = now_.is_over = false;
        end_handshakes();
    }

    static std::chrono::milliseconds date(std::uint8_t time) {
        return std::chrono::floor<std::chrono::milliseconds>(time * kTick);
    }

    std::optional<ServerMark> decoded(const Mark& mark) const {
        if (mark.process == 0) return std::nullopt;
        ServerMark whole{
            {std::to_string(mark.process), ""}, mark.state, date(mark.since), mark.granted};
        if (mark.has_earlier) whole.earlier = {ServerMark::State::restart, date(now_.started)};
        return whole;
    }

    Mark encoded(const ServerMark& mark) const {
        return {now_.process, mark.state, static_cast<std::uint8_t>(mark.since / kTick),
                mark.granted, mark.earlier && rules_.keeps_old_losses};
    }

    void look() {
        protocol::Sighting seen = sighting({}, /*goes_ahead=*/false);
        seen.span = {};
        const auto next = protocol::next_mark(decoded(now_.data.mark), std::nullopt, seen);
        if (encoded(next.mark) != now_.data.mark) leave_memo(next.mark, seen.span);
        now_.data.mark = encoded(next.mark);
    }

    /// A server keeps the memo even if it does not replace the mark.
    void leave_memo(const ServerMark& mark, Nanos span) {
        if (!rules_.has_memos) return;
        const auto memo = memo_for(mark, mark.quarantine_end(span) > now_.time * kTick);
        now_.has_lost |= rules_.loses_marks && memo == protocol::Memo::lost;
        now_.is_over |= memo == protocol::Memo::over;
    }

    protocol::Sighting sighting(const Program& its, bool goes_ahead) const {
        protocol::Sighting seen{
            .server = {std::to_string(now_.process), ""},
            .now = now_.time * kTick,
            .started = now_.started * kTick,
            .span = kTtl * kTick,
            .was_replica = now_.process > 1 && rules_.fault == Fault::lossy_failover,
            .goes_ahead = goes_ahead,
            .has_served = !rules_.has_probation,
            .has_lost = now_.has_lost,
            .is_over = now_.is_over,
            .replicas = protocol::Sighting::Replicas{}};
        if (its.used != 0 && its.used != now_.process)
            seen.predecessor = {std::to_string(its.used), its.used_at * kTick};
        return seen;
    }

    void write(Program& its, bool goes_ahead) {
        const protocol::MarkDecision next =
            protocol::next_mark(decoded(its.read), std::nullopt, sighting(its, goes_ahead));
        const ServerMark& mark = next.mark;
        const Mark wanted = encoded(mark);
        if (wanted != its.read) {
            leave_memo(mark, kTtl * kTick);
            if (rules_.compares && now_.data.mark != its.read) {
                its.read = now_.data.mark;
                return;
            }
            now_.data.mark = wanted;
        }
        its.read = {};
        its.phase = Phase::away;
        if (mark.state == ServerMark::State::probation && !goes_ahead) return;
        const Nanos end = rules_.adds_time_for_former_primary ? mark.quarantine_end(kTtl * kTick)
                                                              : mark.since + kTtl * kTick;
        its.phase = Phase::ready;
        its.used = now_.process;
        its.used_at = now_.time;
        its.quarantine_end = mark.shows_loss() ? static_cast<std::uint8_t>(end / kTick) : 0;
        its.may_restore = !mark.granted || !rules_.heeds_grants;
    }

    Data& data_of(const Program& its) { return its.used == now_.process ? now_.data : now_.former; }

    void set_key(std::uint8_t who) {
        Program& its = now_.programs.at(who);
        data_of(its).owner = who;
        data_of(its).expires = its.valid_until = now_.time + kTtl;
        its.used_at = now_.time;
        its.has_handle = true;
    }

    void acquire(std::uint8_t who) {
        Program& its = now_.programs.at(who);
        if (now_.time < its.quarantine_end || now_.time < data_of(its).expires || holds(its))
            return;
        set_key(who);
        its.was_passed = false;
        now_.programs.at(1 - who).was_passed = holds(now_.programs.at(1 - who));
    }

    void renew(std::uint8_t who) {
        Program& its = now_.programs.at(who);
        if (!rules_.holders_continue && now_.time < its.quarantine_end) return;
        const Data& data = data_of(its);
        const bool is_free = now_.time >= data.expires;
        const bool restores = is_free && now_.time < its.quarantine_end && its.may_restore;
        if (restores && its.was_passed) now_.has_hidden_gap = true;
        if (restores || (!is_free && data.owner == who)) return set_key(who);
        its.valid_until = 0;
        its.has_handle = false;
    }

    void release(std::uint8_t who) {
        Program& its = now_.programs.at(who);
        if (data_of(its).owner == who) data_of(its).expires = 0;
        its.valid_until = 0;
        its.has_handle = false;
    }

    const MarkRules rules_;
    State now_{};
};

std::string finding_of(const MarkRules& rules) {
    MarkWorld world(rules);
    return finding(walk(world));
}

TEST(MarkModel, G10_a_healthy_server_is_never_quarantined) {
    expect_holds<MarkWorld>(MarkRules{.is_impatient = true}, 23699);
}

TEST(MarkModel, G10_an_old_snapshot_warns_programs_that_start_later) {
    expect_holds<MarkWorld>(MarkRules{.fault = Fault::old_snapshot}, 1988298);
}

TEST(FullMarkModel, G10_also_after_two_restarts) {
    expect_holds<MarkWorld>(MarkRules{.fault = Fault::old_snapshot, .faults = 2}, 20067223);
}

TEST(MarkModel, G10_a_failover_may_lose_locks) {
    expect_holds<MarkWorld>(MarkRules{.fault = Fault::lossy_failover}, 1579858);
}

TEST(FullMarkModel, G10_a_quarantine_outlasts_its_mark) {
    expect_holds<MarkWorld>(MarkRules{.fault = Fault::old_snapshot, .loses_marks = true}, 9180141);
    expect_holds<MarkWorld>(MarkRules{.fault = Fault::lossy_failover, .loses_marks = true},
                            5228185);
}

TEST(MarkModel, G10_that_needs_the_memos) {
    EXPECT_EQ(finding_of({.fault = Fault::old_snapshot, .loses_marks = true, .has_memos = false}),
              "two programs hold the lock");
}

TEST(FullMarkModel, G10_a_small_max_ttl_shortens_no_other_programs_quarantine) {
    MarkRules rules{.fault = Fault::old_snapshot, .has_onlooker = true};
    expect_holds<MarkWorld>(rules, 6293197);
    rules.keeps_old_losses = false;
    EXPECT_EQ(finding_of(rules), "two programs hold the lock");
}

TEST(MarkModel, G10_the_former_primary_needs_more_time) {
    MarkRules rules{
        .fault = Fault::lossy_failover, .former_primary_grants = true, .holders_continue = false};
    expect_holds<MarkWorld>(rules, 2514519);
    rules.adds_time_for_former_primary = false;
    EXPECT_EQ(finding_of(rules), "two programs hold the lock");
}

// The holder renews its lock on the new primary, while its key expires on the former one.
TEST(MarkModel, G7_two_primaries_at_once_can_give_two_holders) {
    EXPECT_EQ(finding_of({.fault = Fault::lossy_failover, .former_primary_grants = true}),
              "two programs hold the lock");
}

TEST(MarkModel, G11_one_former_client_protects_an_empty_server) {
    expect_holds<MarkWorld>(MarkRules{.fault = Fault::empty_restart, .has_witness = true}, 68110);
}

TEST(MarkModel, G11_that_client_needs_the_probation) {
    EXPECT_EQ(
        finding_of({.fault = Fault::empty_restart, .has_witness = true, .has_probation = false}),
        "two programs hold the lock");
}

TEST(MarkModel, G10_a_client_replaces_only_the_mark_that_it_has_read) {
    EXPECT_EQ(finding_of({.fault = Fault::empty_restart, .has_witness = true, .compares = false}),
              "two programs hold the lock");
}

TEST(MarkModel, G11_an_empty_server_that_nobody_remembers_looks_new) {
    EXPECT_EQ(finding_of({.fault = Fault::empty_restart}), "two programs hold the lock");
}

TEST(MarkModel, G7_no_lock_is_restored_after_another_holder) {
    expect_holds<MarkWorld>(
        MarkRules{.fault = Fault::empty_restart, .is_impatient = true, .allows_overlaps = true},
        1036387);
}

TEST(MarkModel, G7_that_needs_the_flag_of_the_mark) {
    EXPECT_EQ(finding_of({.fault = Fault::empty_restart,
                          .is_impatient = true,
                          .allows_overlaps = true,
                          .heeds_grants = false}),
              "a lock is restored after another holder");
}

}  // namespace
}  // namespace quorumlock::model
