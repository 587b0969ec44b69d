file(GLOB sources CONFIGURE_DEPENDS *.cpp)
quorumlock_tests(conformance TIMEOUT 120 EXCEPT Dapr/* SOURCES ${sources})
quorumlock_entries(conformance_tests dapr Dapr/* 480)
quorumlock_test_code(conformance_tests)

# Under the address sanitizer, these tests run on the portable implementation of lib/env/os.
# Its objects come before the archive, so the linker leaves out the one for Linux.
if(NOT QUORUMLOCK_PORTABLE)
    add_library(quorumlock_portable OBJECT EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/lib/env/os/portable.cpp
                ${PROJECT_SOURCE_DIR}/lib/env/os/portable_loop.cpp)
    quorumlock_library_options(quorumlock_portable)
    if(QUORUMLOCK_SANITIZE MATCHES "address")
        target_sources(conformance_tests PRIVATE $<TARGET_OBJECTS:quorumlock_portable>)
    endif()
endif()
