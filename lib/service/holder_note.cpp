#include "lib/service/holder_note.h"

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "lib/base/bounds.h"
#include "lib/base/inline.h"
#include "lib/base/text.h"

namespace quorumlock::detail {

using std::chrono::seconds;

QL_RARE std::string holder_note(Nanos wall, std::string_view who) {
    return std::to_string(std::chrono::floor<seconds>(wall).count()) + " " + std::string(who);
}

bool is_readers_note(std::string_view note) noexcept { return note.starts_with("readers"); }

std::optional<Holder> read_holder_note(std::string_view note, Nanos wall) {
    const Cut parts = cut(note, ' ');
    if (is_readers_note(note)) {
        auto last = read_holder_note(parts.after, wall);
        if (last) last->who = "readers, the last of them " + last->who;
        return last;
    }
    const auto since = parse_number<std::int64_t>(parts.before);
    if (!since || parts.after.empty()) return std::nullopt;
    return Holder{
        printable(std::string(parts.after)),
        std::max<Nanos>(std::chrono::floor<seconds>(wall) - clamped<seconds>(*since), {})};
}

std::string text_of(const Holder& holder) {
    return holder.who + ", for " + rough_duration(holder.held_for) + " so far";
}

}  // namespace quorumlock::detail
