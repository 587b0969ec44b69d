# Finds what the binaries can contain. Sets runtime_options, and what quorumlock_find_archives() sets.

# The probes need ELF. Elsewhere a dependency is contained if the build finds only its archive.
if(APPLE OR WIN32)
    set(archives)
    set(archive_sources)
    if(QUORUMLOCK_STATIC_UV)  # tools/cross names it.
        set(contains_libuv ON)
    endif()
    set(runtime_options $<$<AND:$<BOOL:${WIN32}>,$<CXX_COMPILER_ID:GNU>>:-static>)
    return()
endif()

quorumlock_find_archives()

# Fedora and RHEL have the static C++ runtime in a package of its own.
set(CMAKE_REQUIRED_QUIET ON)
set(CMAKE_REQUIRED_LINK_OPTIONS -static-libstdc++ -static-libgcc)
check_cxx_source_compiles("int main() { delete new int; }" QUORUMLOCK_STATIC_RUNTIME)
set(runtime_options)
if(QUORUMLOCK_STATIC_RUNTIME)
    set(runtime_options ${CMAKE_REQUIRED_LINK_OPTIONS})
endif()
unset(CMAKE_REQUIRED_LINK_OPTIONS)
