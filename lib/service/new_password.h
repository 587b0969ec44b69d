// The arguments of LockService::set_password().
#pragma once

#include <string>

namespace quorumlock::detail {

struct NewPassword {
    std::string password;
    std::string node;  ///< Empty: all nodes.
};

}  // namespace quorumlock::detail
