// Gives the nodes new passwords, and falls back to an earlier one if a server refuses the new one.
// Rule N20.
#pragma once

#include <cstddef>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/operations.h"
#include "lib/service/new_password.h"

namespace quorumlock::detail {

class PasswordChanges {
  public:
    PasswordChanges(Context& context, Operations& operations)
        : context_(context), operations_(operations), logins_(context.nodes().size()) {}

    /// Carries out LockService::set_password(), one call at a time.
    void start(OperationState& operation);
    /// Takes a password from the provider.
    void offer(std::size_t node, const std::string& password);
    /// Returns true if the program has given this node a password.
    bool has_password(std::size_t node) const { return !logins_[node].passwords.front().empty(); }
    /// Returns true if a newer password was refused, and the node is now trying an earlier one.
    bool tries_former(std::size_t node) const {
        return logins_[node].in_use > 0 && !logins_[node].again_at;
    }
    void on_node_changed();
    /// The caller ends the open operations.
    void close();

  private:
    struct Login {
        /// Newest first. Only the last can have been accepted. An empty one stands for the URI's.
        std::vector<std::string> passwords = std::vector<std::string>(1);
        std::size_t in_use = 0;
        bool awaited = false;   ///< set_password() waits for the server's reply to the newest.
        bool provided = false;  ///< The newest password is from the provider.
        std::optional<Instant> again_at;  ///< All were refused, and are tried again then.
    };

    std::vector<std::size_t> nodes_of(const NewPassword& login) const;
    std::optional<Error> check(const NewPassword& login) const;
    void send();
    void use(std::size_t node, std::size_t password);
    void review();
    void on_login_result(std::size_t node, const Cause& result);
    void finish();

    Context& context_;
    Operations& operations_;
    std::vector<Login> logins_;         ///< By node.
    std::list<OperationState*> queue_;  ///< Calls of set_password(). Only the first is under way.
    Instant deadline_{};                ///< When that call stops waiting for the servers.
    std::vector<NodeReport> refusals_;
    env::TimerOf<&PasswordChanges::review> timer_{*this};
};

}  // namespace quorumlock::detail
