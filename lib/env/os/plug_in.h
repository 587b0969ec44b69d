// A plug-in that contains the library must leave nothing that calls its code after dlclose(). Only
// glibc unloads it: musl and macOS keep it loaded, and on Windows it pins itself.
#pragma once

#include <pthread.h>

namespace quorumlock::env::plug_in {

#ifdef __GLIBC__
/// True if dlopen() has loaded this code.
bool is_this() noexcept;
/// For exit handlers and destructors. Returns false if dlclose() runs them. If exit() does, the
/// code stays loaded from now on, because a later handler of the host may call dlclose().
bool stay_if_exiting() noexcept;
/// Nothing can end a thread that is stuck in a write to stderr, so its code then stays loaded. Once
/// dlclose() has begun it is too late for that, so call this when a service is destroyed.
void stay_if_stderr_stalls(bool may_wait) noexcept;
/// dlclose() waits for our threads. Call count_thread() for each thread that you start. The thread
/// itself calls report_end_of_this_thread().
void count_thread() noexcept;
void report_end_of_this_thread() noexcept;
#else
inline bool is_this() noexcept { return false; }
inline bool stay_if_exiting() noexcept { return true; }
inline void stay_if_stderr_stalls(bool /*may_wait*/) noexcept {}
inline void count_thread() noexcept {}
inline void report_end_of_this_thread() noexcept {}
#endif

}  // namespace quorumlock::env::plug_in
