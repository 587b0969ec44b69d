// A writer becomes a reader, on memory nodes in virtual time. Rule C6.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/handover.h>
#include <quorumlock/lock_service.h>

#include "lib/c/events.h"
#include "lib/nodes/memory_node.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class UnreliableMemory final : public nodes::MemoryNode {
  public:
    enum class Fault : std::uint8_t { none, loses_request, loses_reply };
    using MemoryNode::MemoryNode;

    bool ready() const noexcept override { return !down && MemoryNode::ready(); }
    nodes::Ticket ask(const nodes::Ask& ask, nodes::AnswerEvents& to, std::uint32_t tag) override {
        const Fault fault = down ? Fault::loses_request : faults[ask.step];
        if (fault == Fault::none) return MemoryNode::ask(ask, to, tag);
        const nodes::Ask nothing{.step = NodeStep::inspect, .resource = ask.resource};
        return MemoryNode::ask(fault == Fault::loses_reply ? ask : nothing, nodes::nobody(), tag);
    }
    void forget(const Lock& lock) { undo("r", Token::parse(lock.token()).value_or(Token{}), 1s); }

    std::map<NodeStep, Fault> faults;
    bool down = false;
};

class Downgrading : public ::testing::Test {
  protected:
    using Fault = UnreliableMemory::Fault;

    explicit Downgrading(const ServiceOptions& options = {}) {
        detail::ServiceState::Nodes owned;
        for (const char* uri : {"memory:?name=a", "memory:?name=b", "memory:?name=c"}) {
            auto made = std::make_unique<UnreliableMemory>(nodes::parse_node_uri(uri).value(),
                                                           nodes::NodeOptions{}, env);
            node.push_back(made.get());
            owned.push_back(std::move(made));
        }
        locks = std::make_unique<LockService>(
            detail::make_service(std::make_shared<detail::ServiceState>(
                std::make_unique<SerialRunner>(env), env, nullptr,
                detail::check_options(options).value(), std::move(owned))));
        env.run();
    }
    ~Downgrading() override {
        locks.reset();
        env.run();
    }

    template <class T>
    Result<T> soon(Operation<T> operation) {
        env.run();
        for (int i = 0; i < 300 && !operation.done(); ++i) env.advance(10ms);
        return operation.get();
    }
    Result<Lock> take(const AcquireOptions& options = {}) {
        return soon(locks->acquire("r", options));
    }
    int keys() { return soon(locks->inspect("r")).value().votes; }

    VirtualEnv env;
    std::vector<UnreliableMemory*> node;
    std::unique_ptr<LockService> locks;
};

TEST_F(Downgrading, the_reader_has_a_fencing_token_between_those_of_the_writers) {
    Lock lock = take().value();
    const std::uint64_t written = lock.fence();
    const std::string_view writer = lock.token();
    ASSERT_TRUE(soon(lock.downgrade()));
    const std::uint64_t read = lock.fence();
    EXPECT_GT(read, written);
    EXPECT_NE(lock.token(), writer);
    EXPECT_FALSE(soon(locks->release("r", writer)));
    EXPECT_TRUE(soon(lock.downgrade()));
    EXPECT_EQ(lock.fence(), read);
    EXPECT_TRUE(soon(lock.release()));
    EXPECT_GT(take().value().fence(), read);
}

TEST_F(Downgrading, counters_that_differ_are_raised) {
    Lock lock = take().value();
    const Token token = Token::parse(lock.token()).value_or(Token{});
    auto counter = static_cast<std::int64_t>(lock.fence());
    for (UnreliableMemory* each : node) {
        counter += 10;
        each->ask({.step = NodeStep::raise, .resource = "r", .token = &token, .counter = counter},
                  nodes::nobody(), 0);
    }
    ASSERT_TRUE(soon(lock.downgrade()));
    EXPECT_TRUE(soon(lock.release()));
    node[2]->down = true;
    EXPECT_GT(take().value().fence(), lock.fence());
}

TEST_F(Downgrading, a_waiting_reader_starts_and_a_waiting_writer_does_not) {
    Lock lock = take({.fence = false}).value();
    auto reader = locks->acquire("r", {.wait = 1min, .shared = true});
    auto writer = locks->acquire("r", {.wait = 1min});
    env.advance(1s);
    ASSERT_TRUE(soon(lock.downgrade()));
    EXPECT_EQ(lock.fence(), 0U);
    env.advance(1s);
    ASSERT_TRUE(reader.done());
    EXPECT_TRUE(reader.get());
    env.advance(5s);
    EXPECT_FALSE(writer.done());
    lock = Lock();
    EXPECT_TRUE(soon(std::move(writer)));
}

TEST_F(Downgrading, the_expiry_the_renewal_and_the_report_of_a_loss_carry_on) {
    for (const AcquireOptions& options :
         {AcquireOptions{.ttl = 10min, .renew = false}, {.renew = {0s, 590s}}}) {
        Lock lock = take(options).value();
        const std::stop_token lost = lock.lost();
        env.advance(5min);
        ASSERT_TRUE(soon(lock.downgrade()));
        env.advance(280s);
        EXPECT_TRUE(lock.held());
        EXPECT_FALSE(take());
        env.advance(1min);
        EXPECT_TRUE(lost.stop_requested());
        EXPECT_EQ(soon(lock.downgrade()).error().code(), Errc::lost);
        EXPECT_EQ(keys(), 0);
    }
}

TEST_F(Downgrading, it_takes_turns_with_extensions_and_a_release_ends_it) {
    Lock lock = take().value();
    auto before = lock.extend(40s), downgrade = lock.downgrade(), after = lock.extend(50s);
    EXPECT_TRUE(soon(std::move(after)));
    EXPECT_TRUE(before.get() && downgrade.get());
    EXPECT_GT(lock.remaining(), 45s);
    lock = Lock();
    lock = take().value();
    for (UnreliableMemory* each : node) each->faults[NodeStep::swap] = Fault::loses_reply;
    node[0]->faults[NodeStep::swap] = Fault::loses_request;
    downgrade = lock.downgrade();
    env.run();
    EXPECT_TRUE(soon(lock.release()));
    EXPECT_EQ(downgrade.get().error().code(), Errc::not_held);
    EXPECT_EQ(keys(), 0);
}

TEST_F(Downgrading, a_partial_swap_loses_the_lock_and_leaves_no_key) {
    Lock lock = take().value();
    const std::stop_token lost = lock.lost();
    node[0]->faults[NodeStep::swap] = Fault::loses_request;
    node[1]->faults[NodeStep::swap] = Fault::loses_reply;
    EXPECT_EQ(soon(lock.downgrade()).error().code(), Errc::lost);
    EXPECT_FALSE(lock.held());
    EXPECT_TRUE(lost.stop_requested());
    EXPECT_EQ(keys(), 0);
}

/// What the C interface and the other languages log.
struct DowngradeLog {
    std::string next_loss() const {
        for (ql_event event; events->next(&event);) {
            if (event.kind == QL_EVENT_LOST) return event.message;
        }
        return {};
    }
    std::shared_ptr<c::Events> events =
        std::make_shared<c::Events>(std::make_shared<c::Desk>(/*warns=*/false), QL_EVENTS_QUEUE);
};

class LoggedDowngrading : protected DowngradeLog, public Downgrading {
  protected:
    LoggedDowngrading() : Downgrading({.observer = events}) {}
};

TEST_F(LoggedDowngrading, a_loss_blames_a_break_only_if_the_keys_were_missing) {
    using ::testing::HasSubstr;
    Lock lock = take().value();
    node[0]->faults[NodeStep::swap] = node[1]->faults[NodeStep::swap] = Fault::loses_reply;
    EXPECT_EQ(soon(lock.downgrade()).error().code(), Errc::lost);
    EXPECT_THAT(next_loss(), HasSubstr(": no majority has confirmed its downgrade, and"));
    EXPECT_EQ(soon(lock.extend(30s)).error().message(), "r: the lock is lost");

    node[0]->faults = node[1]->faults = {};
    lock = take().value();
    for (UnreliableMemory* const each : node) each->forget(lock);
    EXPECT_EQ(soon(lock.downgrade()).error().code(), Errc::lost);
    EXPECT_THAT(next_loss(), HasSubstr("somebody broke it"));
}

struct DowngradeWarnings {
    std::vector<std::string> warnings;
};

class WarnedDowngrading : protected DowngradeWarnings, public Downgrading {
  protected:
    WarnedDowngrading()
        : Downgrading({.on_warning = [this](auto text) { warnings.emplace_back(text); }}) {}
};

TEST_F(WarnedDowngrading, a_loss_in_a_stall_is_not_called_a_removal) {
    Lock lock = take({.renew = true}).value();
    node[0]->faults[NodeStep::swap] = node[1]->faults[NodeStep::swap] = Fault::loses_reply;
    EXPECT_EQ(soon(lock.downgrade()).error().code(), Errc::lost);
    EXPECT_THAT(warnings, ::testing::Contains(::testing::EndsWith("confirmed its downgrade")));
}

TEST_F(WarnedDowngrading, a_lock_that_was_removed_gets_no_advice_to_renew) {
    Lock lock = take().value();
    for (const auto& each : node) each->forget(lock);
    EXPECT_EQ(soon(lock.downgrade()).error().code(), Errc::lost);
    EXPECT_THAT(warnings, ::testing::Contains(::testing::EndsWith("removed before its expiry")));
}

TEST_F(Downgrading, a_node_that_missed_the_swap_gets_the_readers_key) {
    Lock lock = take().value();
    node[0]->faults[NodeStep::swap] = Fault::loses_request;
    ASSERT_TRUE(soon(lock.downgrade()));
    env.advance(1s);
    EXPECT_EQ(keys(), 3);
    EXPECT_EQ(lock.votes(), 3);
}

TEST_F(Downgrading, a_node_that_missed_an_extension_gets_the_time_left) {
    Lock lock = take({.ttl = 10s}).value();
    node[0]->faults[NodeStep::extend] = Fault::loses_request;
    ASSERT_TRUE(soon(lock.extend(50s)));
    node[1]->down = true;
    ASSERT_TRUE(soon(lock.downgrade()));
    env.advance(20s);
    EXPECT_TRUE(lock.held());
    EXPECT_EQ(keys(), 2);
}

TEST_F(Downgrading, a_key_that_was_put_back_is_not_a_vote) {
    Lock lock = take().value();
    node[0]->forget(lock);
    node[0]->faults[NodeStep::repair] = Fault::loses_reply;
    ASSERT_TRUE(soon(lock.extend(30s)));
    node[1]->forget(lock);
    EXPECT_FALSE(soon(lock.downgrade()));
}

TEST_F(Downgrading, during_a_known_outage_the_caller_stays_the_writer) {
    Lock lock = take().value();
    node[0]->down = node[1]->down = true;
    const Error error = soon(lock.downgrade()).error();
    EXPECT_EQ(error.code(), Errc::no_quorum);
    EXPECT_THAT(error.message(), ::testing::HasSubstr("still a writer's lock"));
    node[0]->down = false;
    EXPECT_FALSE(take({.shared = true}));
    EXPECT_TRUE(soon(lock.downgrade()));
}

TEST_F(Downgrading, it_works_before_and_after_a_hand_over) {
    Lock lock = take().value();
    for (int i = 0; i < 2; ++i) {
        lock = soon(adopt(*locks, hand_over(lock).value())).value();
        EXPECT_TRUE(soon(lock.downgrade()));
        EXPECT_TRUE(take({.shared = true}));
    }
}

TEST_F(Downgrading, other_kinds_of_lock_and_node_refuse_it) {
    EXPECT_EQ(Lock().downgrade().get().error().code(), Errc::not_held);
    auto job = soon(detail::begin_job(*locks, "job", 1h, {}, {})).value();
    EXPECT_EQ(soon(job.lock().downgrade()).error().code(), Errc::invalid_argument);
    Lock slot = soon(locks->acquire_slot("s", 2)).value();
    EXPECT_EQ(soon(slot.downgrade()).error().code(), Errc::invalid_argument);
    ServiceWorld world(1);
    world.open();
    Lock lock = world.try_acquire("r").value();
    EXPECT_EQ(world.after(0s, lock.downgrade()).error().code(), Errc::unsupported);
    EXPECT_TRUE(lock.held());
}

}  // namespace
}  // namespace quorumlock::testing
