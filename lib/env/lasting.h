// A constant that needs a constructor, and that several threads read.
#pragma once

#include <atomic>
#include <cstddef>
#include <new>

namespace quorumlock::env {

/// Calls the lambda `make` once, and returns its value. Unlike a plain static, the value is never
/// destroyed, so our threads may read it while the program exits. And a program's ThreadSanitizer
/// sees that it was made before it is read (see visible_atomics.h).
template <class F>
const auto& lasting(F make) {
    using T = decltype(make());
    alignas(T) static std::byte storage[sizeof(T)];
    static std::atomic<const T*> value{nullptr};
    [[maybe_unused]] static const T* const once = (value = new (storage) T(make()));
    return *value.load(std::memory_order_acquire);
}

}  // namespace quorumlock::env
