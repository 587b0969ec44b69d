// Shows the library's atomic operations to the ThreadSanitizer of the program that links it.
//
// In code that was built without it, the sanitizer sees allocations, memcpy and mutexes, but no
// atomics. It would report everything that they pass between threads. Many of them are inside
// std::shared_ptr and std::stop_token, so this wraps the compiler's built-ins, and the build puts
// it before each source of the library. Only the order that an operation really gives is reported,
// so no race is hidden. Without the sanitizer, the cost is a test of a null pointer.
#pragma once

#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define QL_ATOMICS_ARE_VISIBLE
#endif
#endif

// Only for libstdc++: libc++ counts references in its own library.
#if defined(__ELF__) && \
    __has_include(      \
        <bits/c++config.h>) && !__has_include(<__config>) && !defined(__SANITIZE_THREAD__) && !defined(QL_ATOMICS_ARE_VISIBLE)

extern "C" {
[[gnu::weak, gnu::visibility("default")]] void __tsan_acquire(void* address);
[[gnu::weak, gnu::visibility("default")]] void __tsan_release(void* address);
}

/// Lives for as long as one atomic operation.
class QlVisibleAtomic {
  public:
    enum Access { kRead, kWrite, kBoth };

    [[gnu::always_inline]] QlVisibleAtomic(const volatile void* address, Access access,
                                           int order) noexcept
        : address_(const_cast<void*>(address)),
          acquires_(access != kWrite && order != __ATOMIC_RELAXED && order != __ATOMIC_RELEASE) {
        if (access != kRead && order >= __ATOMIC_RELEASE && __tsan_release != nullptr)
            [[unlikely]] {
            __tsan_release(address_);
        }
    }
    [[gnu::always_inline]] ~QlVisibleAtomic() {
        if (acquires_ && __tsan_acquire != nullptr) [[unlikely]] {
            __tsan_acquire(address_);
        }
    }

  private:
    void* address_;
    bool acquires_;
};

#define QL_VISIBLE(access, p, order) ((void)::QlVisibleAtomic(p, ::QlVisibleAtomic::access, order))

#define __atomic_load_n(p, o) (QL_VISIBLE(kRead, p, o), __atomic_load_n(p, o))
#define __atomic_load(p, v, o) (QL_VISIBLE(kRead, p, o), __atomic_load(p, v, o))
#define __atomic_store_n(p, v, o) (QL_VISIBLE(kWrite, p, o), __atomic_store_n(p, v, o))
#define __atomic_store(p, v, o) (QL_VISIBLE(kWrite, p, o), __atomic_store(p, v, o))
#define __atomic_exchange_n(p, v, o) (QL_VISIBLE(kBoth, p, o), __atomic_exchange_n(p, v, o))
#define __atomic_exchange(p, v, old, o) (QL_VISIBLE(kBoth, p, o), __atomic_exchange(p, v, old, o))
#define __atomic_compare_exchange_n(p, old, v, weak, o, failure) \
    (QL_VISIBLE(kBoth, p, o), __atomic_compare_exchange_n(p, old, v, weak, o, failure))
#define __atomic_compare_exchange(p, old, v, weak, o, failure) \
    (QL_VISIBLE(kBoth, p, o), __atomic_compare_exchange(p, old, v, weak, o, failure))
#define __atomic_fetch_add(p, v, o) (QL_VISIBLE(kBoth, p, o), __atomic_fetch_add(p, v, o))
#define __atomic_add_fetch(p, v, o) (QL_VISIBLE(kBoth, p, o), __atomic_add_fetch(p, v, o))
#define __atomic_fetch_sub(p, v, o) (QL_VISIBLE(kBoth, p, o), __atomic_fetch_sub(p, v, o))
#define __atomic_sub_fetch(p, v, o) (QL_VISIBLE(kBoth, p, o), __atomic_sub_fetch(p, v, o))
#define __atomic_fetch_and(p, v, o) (QL_VISIBLE(kBoth, p, o), __atomic_fetch_and(p, v, o))
#define __atomic_and_fetch(p, v, o) (QL_VISIBLE(kBoth, p, o), __atomic_and_fetch(p, v, o))
#define __atomic_fetch_or(p, v, o) (QL_VISIBLE(kBoth, p, o), __atomic_fetch_or(p, v, o))
#define __atomic_or_fetch(p, v, o) (QL_VISIBLE(kBoth, p, o), __atomic_or_fetch(p, v, o))

// std::shared_ptr reads both of its counters with one load, at the address of the first.
#undef _GLIBCXX_SYNCHRONIZATION_HAPPENS_AFTER
#define _GLIBCXX_SYNCHRONIZATION_HAPPENS_AFTER(p) QL_VISIBLE(kRead, p, __ATOMIC_ACQUIRE)

#endif
