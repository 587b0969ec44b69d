// The errors of an acquire whose wait has run out, or that has found no slot. Rules A9 and A11.
#pragma once

#include <string>

#include <quorumlock/error.h>

namespace quorumlock::detail {

class OperationState;
class WaitQueue;

/// The wait has ended while other clients were ahead in the line.
Error others_first_error();
/// Why the acquire, which is in this queue, gives up.
Error wait_error(const WaitQueue& queue, const OperationState& operation);
/// Rewords the error for a semaphore's only slot, so that it describes the semaphore.
Error only_slot_error(const OperationState& operation, const Error& error);
/// Adds that the servers' ACL lets readers keep this writer out.
void explain_starving(Error& error);
/// The warning for a long wait that the servers refuse. Empty if the refusal can end without an
/// operator's help.
std::string refusal_notice(const Error& error);

}  // namespace quorumlock::detail
