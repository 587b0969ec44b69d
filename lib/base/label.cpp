#include "lib/base/label.h"

#include <format>

#include <quorumlock/options.h>

#include "lib/base/error_parts.h"
#include "lib/base/spelling.h"
#include "lib/base/text.h"

namespace quorumlock::detail {

std::optional<Error> check_label(const char* source, std::string_view label) {
    if (label.size() <= limits::kMaxLabelBytes && is_printable(label)) return std::nullopt;
    return wrong_argument(
        source, std::format("{} must be up to 128 bytes of UTF-8 text without control characters",
                            std::string_view(source) == kLabelVariable ? source : spelled(source)));
}

void append_labelled(std::string& text, std::string_view process, std::string_view label) {
    // The first comma of a note must not be the label's.
    if (process.empty() && label.find(',') != std::string_view::npos) process = "anonymous,";
    text.append(process).append(process.empty() ? "(" : " (").append(label).append(")");
}

std::string_view label_in(std::string_view who) noexcept {
    if (!who.ends_with(')') || who.starts_with(kAmongReaders)) return {};
    // A host's name may contain parentheses, as in "(none)", so search after its comma.
    const std::size_t comma = who.find(',');
    const bool is_bare = comma == std::string_view::npos && who.starts_with('(');
    const std::size_t open = is_bare ? 0 : who.find('(', comma);
    if (open == std::string_view::npos) return {};
    const std::string_view label = who.substr(open + 1, who.size() - open - 2);
    return label.size() <= limits::kMaxLabelBytes ? label : std::string_view{};
}

}  // namespace quorumlock::detail
