// For the precompiled headers of tests, examples and benchmarks.
//
// In C++23, gcc instantiates all of std::vformat in each unit that includes <chrono> or <ostream>,
// which takes over a second. libstdc++ contains these instances, but declares them only for C++20.
#pragma once

#include <format>

#if _GLIBCXX_RELEASE == 16 && _GLIBCXX_EXTERN_TEMPLATE && !defined(__clang__)
namespace std::__format {
extern template _Sink_iter<char> __do_vformat_to<char, 1>(_Sink_iter<char>, string_view,
                                                          format_context&);
extern template _Sink_iter<wchar_t> __do_vformat_to<wchar_t, 1>(_Sink_iter<wchar_t>, wstring_view,
                                                                wformat_context&);
}  // namespace std::__format
#endif
