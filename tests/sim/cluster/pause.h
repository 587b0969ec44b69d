// Lets a coroutine wait in the world's time: `co_await Pause{stage, 5 * kMilli}`.
#pragma once

#include <coroutine>

#include "tests/sim/simulation/stage.h"

namespace quorumlock::sim {

struct Pause {
    Stage& stage;
    Time length;

    bool await_ready() const noexcept { return false; }
    void await_suspend(std::coroutine_handle<> waiting) const {
        stage.at(stage.world.now() + length, [waiting] { waiting.resume(); });
    }
    void await_resume() const noexcept {}
};

}  // namespace quorumlock::sim
