# The C interface stays binary compatible, so it is also there under the soname of each earlier version.
# A C++ program of that time finds none of its functions in it, instead of ones that expect other layouts.
# Sets old_sonames, and makes a target for each: quorumlock_c_0_2 and so on.
set(old_sonames)
set(c_exports ${PROJECT_SOURCE_DIR}/bindings/exports.map)
math(EXPR previous_minor "${PROJECT_VERSION_MINOR} - 1")
foreach(minor RANGE 2 ${previous_minor})
    list(APPEND old_sonames 0.${minor})
    set(target quorumlock_c_0_${minor})
    add_library(${target} SHARED $<TARGET_OBJECTS:quorumlock>)
    quorumlock_library_options(${target})
    target_link_options(${target} PRIVATE LINKER:--version-script=${c_exports} LINKER:-z,nodelete)
    set_target_properties(${target} PROPERTIES
        OUTPUT_NAME quorumlock SUFFIX .so.0.${minor} LINKER_LANGUAGE CXX LINK_DEPENDS ${c_exports})
endforeach()
