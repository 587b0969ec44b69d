#include "lib/protocol/service_life.h"

namespace quorumlock::protocol {

void ServiceLife::on_connected() noexcept {
    if (is_connecting()) state_ = State::running;
}

ServiceLife::Step ServiceLife::on_close(bool may_linger) noexcept {
    switch (state_) {
        case State::connecting:
        case State::running:
            break;
        case State::draining_with_work:
        case State::lingering:
            // The first close has chosen which locks stay. Only a harder kind takes them away.
            if (may_linger) return enter(State::draining_with_work, Step::drain);
            break;
        case State::ending_calls:
        case State::draining:
            return Step::wait;
        case State::closed:
            return Step::reply;
    }
    return enter(State::ending_calls, Step::end_calls);
}

void ServiceLife::on_calls_ended(bool has_work) noexcept {
    state_ = has_work ? State::draining_with_work : State::draining;
}

void ServiceLife::on_drained() noexcept { state_ = lingers() ? State::lingering : State::closed; }

}  // namespace quorumlock::protocol
