// The advice in a cause. It follows the facts in parentheses: "OOM ... (raise maxmemory)".
// redis_errors.h adds it to a server's reply, and this file to a connection that has failed.
#pragma once

#include <string>
#include <string_view>

#include <quorumlock/time.h>

namespace quorumlock::nodes {

/// Adds advice to the text of a failed connection, if that failure has several possible causes.
/// `limit` is connect_timeout. A second call adds nothing.
void add_likely_causes(std::string& text, Nanos limit);

/// The remark for a timeout of a session that is_mute(). Its advice begins with the scheme for TLS.
std::string never_sent_text(std::string_view scheme_suffix);
/// Adds that remark and its advice, if `text` says that the first answer is still awaited.
void explain_first_wait(std::string& text, std::string_view scheme_suffix, Nanos limit);

/// For a time limit whose timer has fired `late`. Returns the text of a cause if that shows a pause
/// of this process, and otherwise an empty text.
std::string own_pause_text(Nanos late);

struct Diagnosis {
    std::string facts;
    std::string advice;  ///< Empty: there is none, or it is part of a sentence of `facts`.
};

/// Separates the advice from the text of any cause. A failed connection gets advice even if a
/// message needs none, as for "connection refused".
Diagnosis diagnosis_of(const std::string& text, Nanos limit);

}  // namespace quorumlock::nodes
