// Writes the library's warnings to stderr. A write may block for any time, even after poll() has
// called it ready, and any thread may be running an event loop. So one thread of ours takes that
// risk, and exists only while there are lines to write. All functions are for any thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>

#include <quorumlock/time.h>

namespace quorumlock::env {

/// Further lines are dropped while this many are unwritten.
inline constexpr std::size_t kMaxUnwrittenLines = 256;
/// A write that has taken this long counts as stalled, and nobody waits for it any more.
inline constexpr Nanos kStderrStall = std::chrono::seconds(1);

/// Queues a line, which has no line end. The process may be killed next, so this gives the write
/// 10 ms, unless an earlier line is still unwritten.
void print_on_stderr(std::string line);
/// Like warn_on_stderr(), but it never waits.
void warn_from_loop(std::string_view text);
/// Gives the current write its 10 ms. For a thread that has waited for the loop.
void await_usual_write() noexcept;

/// Waits until no line is left, or one write has taken `stall`, and for at most three times that in
/// all. Returns false if a line is left. The exit of the process calls it.
bool await_stderr(Nanos stall = kStderrStall) noexcept;

namespace os {
/// Writes a line with its line end, which may block. It may shorten the line. Returns false if
/// stderr is closed, or stays full.
bool write_to_stderr(std::string& line) noexcept;
}  // namespace os

}  // namespace quorumlock::env
