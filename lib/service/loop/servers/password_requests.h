// Decides when ServiceOptions::password_provider is called, how long a node waits for it, and what
// its failure means. Rule N22.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/result.h>

#include "lib/env/env.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/servers/password_changes.h"

namespace quorumlock::detail {

class PasswordRequests {
  public:
    PasswordRequests(Context& context, PasswordChanges& changes);

    /// See NodeEvents::on_connecting().
    std::optional<Cause> on_connecting(std::size_t node);
    void on_handshake(std::size_t node);
    /// The result of Front::call_provider().
    void on_result(std::size_t node, std::uint64_t call, const Result<std::string>& password);
    /// Until when a new service waits for the nodes that the provider has delayed.
    Instant first_logins_end() const;
    /// From now on, nodes connect with the password that they have.
    void close() {
        closed_ = true;
        context_.env().disarm(timer_);
    }

  private:
    struct NodeState {
        Instant call_at = Instant::max();  ///< When the next call is due.
        /// When the current call times out. max: no call is open.
        Instant give_up_at = Instant::max();
        /// Until when the node delays its connect for the call. max: it does not wait.
        Instant wait_until = Instant::max();
        /// Until then, connects reuse the last result.
        Instant fresh_until = Instant::min();
        std::optional<Instant> first_ended;
        std::uint64_t calls = 0;
        std::uint64_t newest = 0;  ///< The latest call that has returned a password.
        int open = 0;              ///< Calls that have not returned, also those that were given up.
        std::string failure;
    };

    void call(std::size_t node);
    void fail(std::size_t node, const std::string& why);
    void end_call(std::size_t node, Nanos pause);
    void resume(std::size_t node);
    void on_timer();
    void arm();

    Context& context_;
    PasswordChanges& changes_;
    std::vector<NodeState> states_;  ///< By node. Empty without a provider.
    bool closed_ = false;
    env::TimerOf<&PasswordRequests::on_timer> timer_{*this};
};

}  // namespace quorumlock::detail
