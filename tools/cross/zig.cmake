# Zig understands more linker options after -Wl, than after -Xlinker, which CMake uses for clang.
foreach(language C CXX)
    set(CMAKE_${language}_LINKER_WRAPPER_FLAG "-Wl,")
    set(CMAKE_${language}_LINKER_WRAPPER_FLAG_SEP ",")
endforeach()

if(QUORUMLOCK_MACOS_LINKER)
    foreach(rule CMAKE_CXX_CREATE_SHARED_LIBRARY CMAKE_CXX_CREATE_SHARED_MODULE)
        string(REPLACE <CMAKE_CXX_COMPILER> "\"${QUORUMLOCK_MACOS_LINKER}\"" ${rule} "${${rule}}")
    endforeach()
endif()
