# Stops early if the C++ standard library will not do. Sets quorumlock_libcxx (its major version, or 0 for libstdc++),
# quorumlock_cxx_runtime, and quorumlock_stop_token_option.

# libc++ 18 and 19 come with these compilers, and hide std::stop_token without the option. Others ignore it.
string(CONCAT quorumlock_stop_token_option
    "$<$<OR:$<AND:$<COMPILE_LANG_AND_ID:CXX,Clang>,"
                 "$<VERSION_GREATER_EQUAL:$<CXX_COMPILER_VERSION>,18>,$<VERSION_LESS:$<CXX_COMPILER_VERSION>,20>>,"
           "$<AND:$<COMPILE_LANG_AND_ID:CXX,AppleClang>,"
                 "$<VERSION_GREATER_EQUAL:$<CXX_COMPILER_VERSION>,16>,$<VERSION_LESS:$<CXX_COMPILER_VERSION>,18>>>"
    ":-fexperimental-library>")

function(quorumlock_find_libcxx)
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
static_assert(false, "libcxx=" VALUE(_LIBCPP_VERSION));
]])
    try_compile(QUORUMLOCK_PROBE ${PROJECT_BINARY_DIR} ${probe} COMPILE_DEFINITIONS ${option} OUTPUT_VARIABLE output)
    if(output MATCHES "libcxx=([0-9][0-9])")
        set(quorumlock_libcxx ${CMAKE_MATCH_1} PARENT_SCOPE)
    endif()
endfunction()

set(quorumlock_libcxx 0)
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang" OR CMAKE_CXX_FLAGS MATCHES "-stdlib|-nostdinc")
    quorumlock_find_libcxx()
endif()
set(quorumlock_cxx_runtime stdc++ m)
if(quorumlock_libcxx GREATER_EQUAL 18)
    set(quorumlock_cxx_runtime c++ m)
elseif(quorumlock_libcxx)
    message(FATAL_ERROR "quorumlock needs std::stop_token, which libc++ ${quorumlock_libcxx} lacks. Use libc++ 18 or newer, or "
                        "libstdc++. Or build it apart with -DBUILD_SHARED_LIBS=ON and gcc, and use the C interface.")
endif()
