// An event loop for a few connections, driven by the thread that waits for them.
#pragma once

#include <memory>
#include <utility>

#include "lib/env/uv_env.h"

namespace quorumlock::cli {

/// Destroy it after everything that uses env().
class OwnLoop final : private env::UvEnv::TurnEvents {
  public:
    Result<void> open() {
        auto made = env::UvEnv::create(nullptr, *this);
        if (!made) return std::move(made).error();
        env_ = std::move(*made);
        return {};
    }
    env::Env& env() noexcept { return *env_; }
    /// Returns when something on this loop has called end().
    void run() {
        while (!ended_) env_->turn(true);
    }
    void end() noexcept { ended_ = true; }
    /// Like run(), after an earlier end().
    void run_again() {
        ended_ = false;
        run();
    }

  private:
    void before_wait() override {}
    /// After end() no event would wake the loop, so it must not wait.
    bool about_to_wait() override { return ended_; }
    void woke() override {}

    std::unique_ptr<env::UvEnv> env_;
    bool ended_ = false;
};

}  // namespace quorumlock::cli
