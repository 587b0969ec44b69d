// The time limits of calls, closes and exits, as tables. Rules A10, R6 and R13.
#include "lib/protocol/call_limits.h"

#include <gtest/gtest.h>

#include <optional>
#include <vector>

#include "lib/protocol/drain.h"

namespace quorumlock::protocol {
namespace {

using namespace std::chrono_literals;

constexpr Instant kStart{1h};

CallLimits limits_of(const ServiceOptions& options) { return {options, /*nodes_repeat=*/true}; }

TEST(CallLimits, of_calls) {
    struct Row {
        CallLimits limits;
        CallKind kind;
        Nanos ttl;
        std::optional<Nanos> validity;
        Nanos end;
    };
    const CallLimits usual = limits_of({}), timeout = limits_of({.node_timeout = 3s});
    const CallLimits inherited = limits_of({.node_timeout = 3s, .node_timeout_inherited = true});
    const CallLimits no_grace = limits_of({.node_timeout = 3s, .outage_grace = 0s});
    const std::vector<Row> rows{
        {usual, CallKind::try_acquire, 30s, {}, 5s},
        {usual, CallKind::try_acquire, 2'002ms, {}, 1'001ms},
        {usual, CallKind::try_acquire, 2s, {}, 0s},
        {usual, CallKind::try_with_deadline, 30s, {}, 0s},
        {usual, CallKind::extension, 30s, 20s, 5s},
        {usual, CallKind::extension, 30s, 4s, 3s},
        {usual, CallKind::extension, 30s, {}, 5s},
        {usual, CallKind::downgrade, 30s, 20s, 5s},
        {usual, CallKind::downgrade, 30s, 7s, 5s},
        {usual, CallKind::downgrade, 30s, 4s, 3s},
        {usual, CallKind::release, 30s, 1ms, 5s},
        {usual, CallKind::release, 30s, 0s, 0s},
        {usual, CallKind::release, 30s, {}, 5s},
        {timeout, CallKind::try_acquire, 30s, {}, 3s},
        {timeout, CallKind::try_acquire, 1s, {}, 3s},
        {timeout, CallKind::downgrade, 30s, 2s, 1'500ms},
        {timeout, CallKind::release, 30s, 20s, 3s},
        {inherited, CallKind::try_acquire, 30s, {}, 5s},
        {inherited, CallKind::try_acquire, 1s, {}, 3s},
        {no_grace, CallKind::try_acquire, 30s, {}, 0s},
        {limits_of({.outage_grace = 20s}), CallKind::try_acquire, 30s, {}, 15s},
        {CallLimits({}, /*nodes_repeat=*/false), CallKind::try_acquire, 30s, {}, 0s},
    };
    for (const Row& row : rows) {
        SCOPED_TRACE(::testing::Message() << "row " << &row - rows.data() + 1);
        Call call{row.kind, kStart, row.ttl};
        if (row.validity) call.validity_end = kStart + *row.validity;
        EXPECT_EQ(row.limits.of(call) - kStart, row.end);
    }
}

TEST(CallLimits, of_outages) {
    EXPECT_EQ(limits_of({}).grace_end(kStart, /*is_stall=*/true), kStart + 5s);
    EXPECT_EQ(limits_of({.node_timeout = 8s}).grace_end(kStart, /*is_stall=*/true), kStart + 8s);
    EXPECT_EQ(limits_of({.node_timeout = 8s}).grace_end(kStart, /*is_stall=*/false), kStart + 5s);
    EXPECT_EQ(limits_of({.node_timeout = 8s}).timeout_end(kStart), kStart + 8s);
    EXPECT_FALSE(
        limits_of({.node_timeout = 8s, .node_timeout_inherited = true}).timeout_end(kStart));
    EXPECT_EQ(limits_of({.connect_timeout = 3s}).reconnect_end(kStart), kStart + 3s);
}

TEST(CallLimits, only_values_above_the_defaults_cover_the_start) {
    ServiceOptions options;
    EXPECT_FALSE(limits_of(options).grace_covers_start());
    ++options.outage_grace;
    EXPECT_TRUE(limits_of(options).grace_covers_start());
    EXPECT_FALSE(limits_of(options).awaits_late_servers());
    ++options.connect_timeout;
    EXPECT_TRUE(limits_of(options).awaits_late_servers());
}

TEST(CallLimits, of_closes_and_exits) {
    struct Row {
        Nanos drain_timeout, exit_waited, silence, total, background_wait;
    };
    const std::vector<Row> rows{
        {kDrainWhileServersReply, 0s, 1s, 1min, Nanos::max()},
        {kDrainWhileServersReply, 4s, 1s, 1min, Nanos::max()},
        {1s, 0s, 1s, 1s, 1s},
        {10s, 4s, 6s, 6s, 6s},
        {1s, 4s, 0s, 0s, 0s},
        {0s, 0s, 0s, 0s, 0s},
    };
    for (const Row& row : rows) {
        SCOPED_TRACE(::testing::Message() << "row " << &row - rows.data() + 1);
        const CallLimits limits = limits_of({.drain_timeout = row.drain_timeout});
        EXPECT_EQ(limits.of_drain(row.exit_waited).silence, row.silence);
        EXPECT_EQ(limits.of_drain(row.exit_waited).total, row.total);
        EXPECT_EQ(limits.of_background_wait(row.exit_waited), row.background_wait);
    }
    EXPECT_EQ(background_release_end(kStart + 2s, kStart + 5s), kStart + 3s);
    EXPECT_EQ(background_release_end(kStart + 5s, kStart + 5s), kStart + 5s);
}

TEST(CallLimits, the_silence_of_a_drain_counts_from_its_last_progress) {
    Drain drain({.silence = 1s, .total = 4s}, kStart);
    drain.on_written(kStart + 2s);
    drain.note(/*node=*/0, /*pending=*/9, kStart + 2'500ms);
    EXPECT_EQ(drain.end(Nanos::max()), kStart + 3s);
    drain.note(/*node=*/0, /*pending=*/8, kStart + 3'500ms);
    EXPECT_EQ(drain.end(minority_silence(0s, 0s)), kStart + 3'600ms);
    EXPECT_EQ(drain.end(Nanos::max()), kStart + 4s);
}

}  // namespace
}  // namespace quorumlock::protocol
