# libquorumlock-c.so.1 has only the C interface. That stays binary compatible, so the soname never changes.
set(c_exports ${PROJECT_SOURCE_DIR}/bindings/exports.map)
add_library(quorumlock_c_shared SHARED $<TARGET_OBJECTS:quorumlock>)
quorumlock_library_options(quorumlock_c_shared)
target_link_options(quorumlock_c_shared PRIVATE LINKER:--version-script=${c_exports} LINKER:-z,nodelete)
set_target_properties(quorumlock_c_shared PROPERTIES OUTPUT_NAME quorumlock-c SOVERSION 1 EXPORT_NAME c_shared
                      INTERFACE_COMPILE_FEATURES "" INTERFACE_COMPILE_OPTIONS ""
                      LINKER_LANGUAGE CXX LINK_DEPENDS ${c_exports})

# A C program may also have linked the C++ library of a release. Each such soname gets an empty library that loads
# the stable one. A symbolic link would not do, because ldconfig lists a file under its own soname.
# A C++ program of that time finds none of its functions, instead of ones that expect other layouts.
set(old_sonames 0.2 0.3 0.4 0.5 0.6 0.7 0.8 0.9 0.10 0.11 0.12 0.13)
file(CONFIGURE OUTPUT old_soname.cpp CONTENT "")
add_custom_target(quorumlock_old_sonames)
foreach(old IN LISTS old_sonames)
    string(REPLACE . _ target quorumlock_c_${old})
    add_library(${target} SHARED ${CMAKE_CURRENT_BINARY_DIR}/old_soname.cpp)
    target_link_libraries(${target} PRIVATE -Wl,--no-as-needed quorumlock_c_shared -Wl,--as-needed)
    set_target_properties(${target} PROPERTIES OUTPUT_NAME quorumlock SUFFIX .so.${old} CXX_STANDARD 23 CXX_EXTENSIONS OFF
                          BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH $ORIGIN)
    add_dependencies(quorumlock_old_sonames ${target})
endforeach()
