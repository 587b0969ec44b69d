# Stops early if the compiler or its standard library will not do. Sets quorumlock_libcxx and quorumlock_libstdcxx (the major
# version of the one in use, and 0 for the other), quorumlock_cxx_runtime, and quorumlock_stop_token_option.

# libc++ 18 and 19 come with these compilers, and hide std::stop_token without the option. Others ignore it.
string(CONCAT quorumlock_stop_token_option
    "$<$<OR:$<AND:$<COMPILE_LANG_AND_ID:CXX,Clang>,"
                 "$<VERSION_GREATER_EQUAL:$<CXX_COMPILER_VERSION>,18>,$<VERSION_LESS:$<CXX_COMPILER_VERSION>,20>>,"
           "$<AND:$<COMPILE_LANG_AND_ID:CXX,AppleClang>,"
                 "$<VERSION_GREATER_EQUAL:$<CXX_COMPILER_VERSION>,16>,$<VERSION_LESS:$<CXX_COMPILER_VERSION>,18>>>"
    ":-fexperimental-library>")

function(quorumlock_find_standard_library)
    # try_compile() does not see a parent's add_compile_options().
    get_directory_property(options COMPILE_OPTIONS)
    set(option)
    if(options MATCHES "(^|;|:CXX>:)(-stdlib=[a-z+]+)")
        set(option ${CMAKE_MATCH_2})
    endif()
    set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
    set(probe ${PROJECT_BINARY_DIR}/standard_library.cpp)
    file(WRITE ${probe} [[
#include <version>
#define TEXT(x) #x
#define VALUE(x) TEXT(x)
static_assert(false, "libcxx=" VALUE(_LIBCPP_VERSION) " libstdcxx=" VALUE(_GLIBCXX_RELEASE));
]])
    try_compile(QUORUMLOCK_PROBE ${PROJECT_BINARY_DIR} ${probe} COMPILE_DEFINITIONS ${option} OUTPUT_VARIABLE output)
    if(output MATCHES "libcxx=([0-9][0-9])")
        set(quorumlock_libcxx ${CMAKE_MATCH_1} PARENT_SCOPE)
    elseif(output MATCHES "libstdcxx=([0-9]+)")
        set(quorumlock_libstdcxx ${CMAKE_MATCH_1} PARENT_SCOPE)
    endif()
endfunction()

set(quorumlock_libcxx 0)
set(quorumlock_libstdcxx 0)
quorumlock_find_standard_library()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
    message(FATAL_ERROR "quorumlock needs gcc 16 or newer, but ${CMAKE_CXX_COMPILER} is gcc ${CMAKE_CXX_COMPILER_VERSION}. "
                        "Name a newer one in the environment variable CXX, and use a new build directory. "
                        "Or install quorumlock's packages, whose C interface works with any compiler.")
elseif(quorumlock_libstdcxx AND quorumlock_libstdcxx LESS 16)
    message(FATAL_ERROR "quorumlock needs the libstdc++ of gcc 16 or newer, but ${CMAKE_CXX_COMPILER} uses that of gcc "
                        "${quorumlock_libstdcxx}. Install a newer gcc, and name it with clang's option --gcc-install-dir. "
                        "Or use libc++ 18 or newer.")
elseif(quorumlock_libcxx AND quorumlock_libcxx LESS 18)
    message(FATAL_ERROR "quorumlock needs std::stop_token, which libc++ ${quorumlock_libcxx} lacks. Use libc++ 18 or newer, or "
                        "libstdc++. Or build it apart with -DBUILD_SHARED_LIBS=ON and gcc, and use the C interface.")
endif()
set(quorumlock_cxx_runtime stdc++ m)
if(quorumlock_libcxx)
    set(quorumlock_cxx_runtime c++ m)
endif()
