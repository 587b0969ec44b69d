// A record of what happened in a run. It is always a hash, which is used to compare runs, and also
// text if a person is going to read it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/world/clock.h"
#include "tests/sim/world/hash.h"

namespace quorumlock::sim {

/// The kinds of entries, for the hash. Their order has no meaning.
enum class Mark : std::uint8_t {
    connect,
    open,
    closed,
    lookup,
    sent,
    received,
    replied,
    fault,
    call,
    result,
    held,
    loss,
    pause,
    vendor,
    phase,
    warning,
};

class Trace {
  public:
    struct Line {
        Time at;
        std::string text;
        std::uint64_t hash;  ///< Of the trace up to here.
    };

    explicit Trace(bool telling = false) : telling_(telling) {}

    bool telling() const noexcept { return telling_; }
    std::uint64_t hash() const noexcept { return hash_; }
    std::uint64_t entries() const noexcept { return entries_; }
    /// When a fault last began or ended.
    Time last_fault() const noexcept { return last_fault_; }
    std::int64_t connections() const noexcept { return connections_; }
    const std::vector<Line>& lines() const noexcept { return lines_; }

    /// Adds an entry. `text` returns a std::string, and is called only if the text is recorded.
    template <class Text>
    void note(Time at, Mark mark, std::uint64_t a, std::uint64_t b, const Text& text) {
        add(static_cast<std::uint64_t>(at));
        add((static_cast<std::uint64_t>(mark) << 56) ^ (a << 32) ^ b);
        ++entries_;
        if (mark == Mark::fault) last_fault_ = at;
        if (mark == Mark::connect) ++connections_;
        if (telling_) lines_.push_back({at, text(), hash_});
    }
    template <class Text>
    void note(Time at, Mark mark, std::uint64_t a, std::string_view bytes, const Text& text) {
        note(at, mark, a, hash_of(bytes), text);
    }

  private:
    void add(std::uint64_t value) noexcept {
        hash_ = (hash_ ^ value) * 0x9fb21c651e98df25ULL;
        hash_ ^= hash_ >> 29;
    }

    bool telling_;
    std::uint64_t hash_ = 0x243f6a8885a308d3ULL;
    std::uint64_t entries_ = 0;
    Time last_fault_ = 0;
    std::int64_t connections_ = 0;
    std::vector<Line> lines_;
};

/// For timelines: "2.5 ms".
std::string text_of(Time time);
/// Prints commands or replies in one line, and cuts long ones.
std::string in_words(std::string_view bytes);

}  // namespace quorumlock::sim
