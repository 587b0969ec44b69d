# Finds the libraries of the tests and the benchmarks, and turns AUTO into ON or OFF.

# The arguments after `part` are pairs: the variable that says whether a dependency was found, and its name.
function(quorumlock_decide part)
    set(missing)
    while(ARGN)
        list(POP_FRONT ARGN found name)
        if(NOT ${found})
            list(APPEND missing "${name}")
        endif()
    endwhile()
    list(JOIN missing ", " missing)
    string(TOLOWER ${part} what)
    if(NOT missing)
        set(QUORUMLOCK_${part} ON PARENT_SCOPE)
    elseif(QUORUMLOCK_${part} STREQUAL "AUTO")
        message(STATUS "The ${what} are not built. They need ${missing}.")
        set(QUORUMLOCK_${part} OFF PARENT_SCOPE)
    else()
        message(FATAL_ERROR "The ${what} need ${missing}. To build without them, add -DQUORUMLOCK_${part}=OFF")
    endif()
endfunction()

if(QUORUMLOCK_TESTS)
    find_package(GTest QUIET)
    quorumlock_first_target(gmock GTest::gmock)
    # Otherwise CMake tries names such as python3.10 first, and gives up at pyenv's shim of a version that is not selected.
    set(Python3_FIND_UNVERSIONED_NAMES FIRST)
    find_package(Python3 3.15 QUIET COMPONENTS Interpreter)
    find_package(CLI11 QUIET)
    if(PKG_CONFIG_FOUND)
        pkg_check_modules(QUORUMLOCK_SQLITE QUIET IMPORTED_TARGET sqlite3>=3.25)  # window functions
        # Debian's names, then Fedora's.
        pkg_search_module(QUORUMLOCK_LUA QUIET IMPORTED_TARGET lua5.1 lua-5.1)
        pkg_search_module(QUORUMLOCK_LUA54 QUIET IMPORTED_TARGET lua5.4 lua-5.4 lua>=5.4)
    endif()
    quorumlock_decide(TESTS gmock "GoogleTest with GoogleMock" Python3_FOUND "Python 3.15" CLI11_FOUND CLI11
                      QUORUMLOCK_SQLITE_FOUND SQLite QUORUMLOCK_LUA_FOUND "Lua 5.1" QUORUMLOCK_LUA54_FOUND "Lua 5.4")
endif()
if(QUORUMLOCK_BENCHMARKS)
    find_package(benchmark QUIET)
    quorumlock_decide(BENCHMARKS benchmark_FOUND "Google Benchmark")
endif()
