#include "lib/service/holder_note.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>

#include "lib/base/bounds.h"
#include "lib/base/text.h"

namespace quorumlock::detail {

using std::chrono::seconds;

std::string holder_note(Nanos wall, std::string_view who) {
    std::string note = std::to_string(std::chrono::floor<seconds>(wall).count());
    note += ' ';
    note += who;
    return note;
}

namespace {
constexpr std::string_view kReadersNote = "readers";
}  // namespace

bool is_readers_note(std::string_view note) noexcept { return note.starts_with(kReadersNote); }

std::optional<Holder> read_holder_note(std::string_view note, Nanos wall) {
    if (is_readers_note(note)) {
        auto last =
            read_holder_note(note.substr(std::min(note.size(), kReadersNote.size() + 1)), wall);
        if (last) last->who = "readers, the last of them " + last->who;
        return last;
    }
    std::int64_t since = 0;
    const char* const end = note.data() + note.size();
    const auto [rest, error] = std::from_chars(note.data(), end, since);
    if (error != std::errc{} || rest == end || *rest != ' ' || rest + 1 == end) return std::nullopt;
    return Holder{printable(std::string(rest + 1, end)),
                  std::max<Nanos>(std::chrono::floor<seconds>(wall) - clamped<seconds>(since), {})};
}

std::string text_of(const Holder& holder) {
    return holder.who + ", for " + rough_duration(holder.held_for) + " so far";
}

}  // namespace quorumlock::detail
