// The advice for a connection that has failed. redis_errors.h has the advice for a server's reply.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <quorumlock/cause.h>
#include <quorumlock/time.h>

#include "lib/base/cause_parts.h"

namespace quorumlock::nodes {

/// Adds advice to a failed connection, if that failure has several possible causes. `limit` is
/// connect_timeout. A second call adds nothing.
void add_likely_causes(Cause& cause, Nanos limit);

/// Adds the remark for a timeout of a session that is_mute(). Its advice will begin with the scheme
/// for TLS.
void add_never_sent(CauseParts& parts, std::string_view scheme_suffix);
/// Adds that remark and its advice, if the first answer is still awaited.
void explain_first_wait(Cause& cause, std::string_view scheme_suffix, Nanos limit);

/// For a time limit whose timer has fired `late`. Returns a cause if that shows a pause of this
/// process.
std::optional<Cause> own_pause(CauseClass kind, Nanos late);

struct Diagnosis {
    std::string facts;
    std::string advice;  ///< Empty: there is none, or it is part of a sentence of `facts`.
};

/// A failed connection gets advice here even if a message needs none, as for "connection refused".
Diagnosis diagnosis_of(const Cause& cause, Nanos limit);

}  // namespace quorumlock::nodes
