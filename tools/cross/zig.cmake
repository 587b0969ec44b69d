# Zig understands more linker options after -Wl, than after -Xlinker, which CMake uses for clang.
foreach(language C CXX)
    set(CMAKE_${language}_LINKER_WRAPPER_FLAG "-Wl,")
    set(CMAKE_${language}_LINKER_WRAPPER_FLAG_SEP ",")
endforeach()
