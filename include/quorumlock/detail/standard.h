// Included before <coroutine> and <stop_token>, whose own errors don't say what to do.
#pragma once

#if __cplusplus < 202002L
// clang-format off
#error "quorumlock needs C++20: add the option -std=c++20 to your compiler, or use the C interface, <quorumlock/c.h>"
#else

#include <quorumlock/detail/built_with.h>

#include <version>

// A std::stop_token passes between your program and the library. Versions of libstdc++ wait for
// its callbacks in different ways, so a mixture would link, and then hang.
#if defined(_GLIBCXX_RELEASE) && _GLIBCXX_RELEASE < QUORUMLOCK_BUILT_WITH_LIBSTDCXX

// Unlike #error, this can print a macro's value.
#define QUORUMLOCK_TEXT(x) #x
#define QUORUMLOCK_VALUE(x) QUORUMLOCK_TEXT(x)
static_assert(false, "quorumlock was built with the libstdc++ of gcc " QUORUMLOCK_VALUE(QUORUMLOCK_BUILT_WITH_LIBSTDCXX)
                     ", and this file uses that of gcc " QUORUMLOCK_VALUE(_GLIBCXX_RELEASE)
                     ": use a newer gcc, or the C interface, <quorumlock/c.h>");

#elif defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 16
#error "quorumlock needs gcc 16 or newer: use a newer gcc, or the C interface, <quorumlock/c.h>"

// An installation defines QUORUMLOCK_WITH_LIBCXX: 1, or 0 for libstdc++.
#elif !defined(__cpp_lib_jthread) || \
    (defined(QUORUMLOCK_WITH_LIBCXX) && QUORUMLOCK_WITH_LIBCXX != defined(_LIBCPP_VERSION))

// Unlike #error, this stops clang, so no other errors follow.
#pragma clang diagnostic fatal "-W#warnings"
#if defined(__cpp_lib_jthread) && defined(_LIBCPP_VERSION)
#warning "quorumlock was built with libstdc++, and this file uses libc++: build quorumlock with -DCMAKE_CXX_FLAGS=-stdlib=libc++"
#elif defined(__cpp_lib_jthread)
#warning "quorumlock was built with libc++, and this file uses libstdc++: compile it with -stdlib=libc++"
#elif defined(_LIBCPP_VERSION) && _LIBCPP_VERSION >= 180000 && _LIBCPP_VERSION < 200000
#warning "quorumlock needs std::stop_token: with libc++ 18 and 19, add the option -fexperimental-library"
#else
#warning "quorumlock needs std::stop_token: use libc++ 18 or newer, the libstdc++ of gcc 16 or newer, or the C interface, <quorumlock/c.h>"
#endif
#error "quorumlock needs libc++ 20, libc++ 18 with -fexperimental-library, or libstdc++, and the one that it was built with"
// clang-format on

#endif
#endif
