// A holder's label: what it may contain, and its place in the holder's note. Rule C7.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <quorumlock/error.h>

namespace quorumlock::detail {

/// `source` names the option or variable in the message.
std::optional<Error> check_label(const char* source, std::string_view label);

/// Appends "host7, pid 4711 (LABEL)". An anonymous service passes no `process`, and gets "(LABEL)",
/// or "anonymous, (LABEL)" if the label has a comma.
void append_labelled(std::string& text, std::string_view process, std::string_view label);

/// Returns the label that append_labelled() has put into `who`, which is a Holder::who. Empty if
/// there is none, or if `who` stands for several readers.
std::string_view label_in(std::string_view who) noexcept;

/// What Holder::who begins with while readers hold the lock.
inline constexpr std::string_view kAmongReaders = "readers, among them ";

}  // namespace quorumlock::detail
