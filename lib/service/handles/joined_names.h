// In Python and Node.js, the `name` of several locks is "a, b", and their `token` is that of "a".
// No lock has this name, so extending or releasing it must not report that the locks are gone.
#pragma once

#include <string_view>

#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

/// Returns the result of `call`, which extends or releases by token. If that finds no lock, and the
/// token holds the first of several joined names, the error says what to use.
Operation<void> explain_joined_names(const LockService& locks, std::string_view name,
                                     std::string_view token, Operation<void> call);

}  // namespace quorumlock::detail
