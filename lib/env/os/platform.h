// The types and facts in which Windows differs from the POSIX systems.
#pragma once

#ifndef _WIN32
#include <signal.h>
#endif

namespace quorumlock::env::os {

#ifdef _WIN32
struct SignalMask {};
inline constexpr bool kHasUnixSockets = false;

/// True while an exiting process runs the destructors of its DLLs. Windows has killed all other
/// threads by then, so they are missing as in a forked child.
bool threads_are_gone() noexcept;

/// Call this before any function of libuv that may be its first. It initialises libuv, and
/// restores the host's crash reporting, which libuv turns off for the whole process.
void prepare_libuv() noexcept;
#else
using SignalMask = sigset_t;
inline constexpr bool kHasUnixSockets = true;

constexpr bool threads_are_gone() noexcept { return false; }
constexpr void prepare_libuv() noexcept {}
#endif

}  // namespace quorumlock::env::os
