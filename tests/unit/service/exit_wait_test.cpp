// A program may exit as soon as a block has ended, so the exit must know of its release by then.
// Rule R13.
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <utility>

#include <quorumlock/testing/scripted_node.h>

#include "lib/service/handles/lingering.h"
#include "lib/service/handles/service_ref.h"
#include "lib/service/handles/service_state.h"
#include "lib/service/handles/witness.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class ExitWait : public ::testing::Test, public detail::Witness {
  protected:
    LockService open(ScriptedNode::Mode at_release) {
        nodes_[0].repeats = true;
        nodes_[0].next = {ScriptedNode::Mode::normal, at_release};
        auto locks = LockService::open(
            {}, {.node_timeout = 1min, .drain_timeout = 0s, .nodes = nodes_.factories()});
        service_ = detail::ServiceState::of(locks.value()).get();
        return *std::move(locks);
    }
    static Operation<void> end_block(Lock& lock) {
        const std::stop_token block;
        return detail::ServiceRef::release(lock, 0s, &block);
    }
    void exit_at_the_next_result() {
        service_->post([this] { service_->witness = this; });
    }
    void exit_now() {
        service_->post([this] { begin_exit(); });
    }
    bool has_asked_the_service() {
        const bool has_asked = answer_.get();
        exit_.wait();
        return has_asked;
    }

  private:
    /// Stops the loop until another thread, which waits as an exit does, has asked the service or
    /// has returned.
    void begin_exit() {
        const std::size_t before = service_->stats().operations;
        const auto has_asked = [&] { return service_->stats().operations > before; };
        exit_ = std::async(std::launch::async, detail::await_background_releases);
        while (!has_asked() && exit_.wait_for(1ms) != std::future_status::ready) {
        }
        has_asked_.set_value(has_asked());
    }
    void on_completed(const detail::OperationState& operation) override {
        if (operation.verb == detail::Verb::release_lock) begin_exit();
    }
    void on_converted(const detail::OperationState& /*operation*/) override {}
    void on_held(const detail::Lease& /*lease*/) override {}
    void on_stopped(const detail::Lease& /*lease*/) override {}
    void on_warning(std::string_view /*text*/) override {}
    void on_ended() override {}

    const ScriptedNodes nodes_{1};
    detail::ServiceState* service_ = nullptr;
    std::promise<bool> has_asked_;
    std::future<bool> answer_ = has_asked_.get_future();
    std::future<void> exit_;
};

TEST_F(ExitWait, it_knows_of_the_release_of_a_block_before_the_caller_has_the_result) {
    LockService locks = open(ScriptedNode::Mode::fail);
    auto acquiring = locks.acquire("r");
    Lock lock = acquiring.get().value();
    exit_at_the_next_result();
    const auto ending = end_block(lock);
    EXPECT_TRUE(has_asked_the_service());
}

TEST_F(ExitWait, it_knows_of_the_release_of_a_block_that_a_close_has_interrupted) {
    LockService locks = open(ScriptedNode::Mode::hang);
    auto acquiring = locks.acquire("r");
    Lock lock = acquiring.get().value();
    const auto ending = end_block(lock);
    const auto closing = locks.close();
    exit_now();
    EXPECT_TRUE(has_asked_the_service());
}

}  // namespace
}  // namespace quorumlock::testing
