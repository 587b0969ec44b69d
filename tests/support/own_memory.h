// Whether the memory of a process shows what it has allocated.
#pragma once

namespace quorumlock::testing {

// The address sanitizer keeps freed memory for a while, so the process always grows. The thread
// sanitizer's history grows too.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
inline constexpr bool kMemoryIsOurs = false;
#elif defined(__has_feature)
inline constexpr bool kMemoryIsOurs =
    !__has_feature(address_sanitizer) && !__has_feature(thread_sanitizer);
#else
inline constexpr bool kMemoryIsOurs = true;
#endif

}  // namespace quorumlock::testing
