// Carries out LockService::set_password(), one call at a time. Rule N20.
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
        : context_(context), operations_(operations) {}

    void start(OperationState& operation);
    void on_node_changed();
    /// The caller ends the open operations.
    void close();

  private:
    std::vector<std::size_t> nodes_of(const NewPassword& login) const;
    std::optional<Error> check(const NewPassword& login) const;
    void send();
    void finish();

    Context& context_;
    Operations& operations_;
    std::list<OperationState*> queue_;  ///< The first one waits for the servers.
    /// By node: the last password that was not refused. Empty: that of its URI.
    std::vector<std::string> in_use_;
    env::TimerOf<&PasswordChanges::finish> timer_{*this};
};

}  // namespace quorumlock::detail
