// The least a coroutine needs: the statement that calls it starts it, and nobody waits for it.
#pragma once

#include <quorumlock/task.h>

namespace quorumlock::testing {

using Detached = detail::Unawaited;

}  // namespace quorumlock::testing
