file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
quorumlock_tests(unit TIMEOUT ${computing_seconds} SOURCES ${sources} LIBRARIES ${cli_parts})
quorumlock_test_code(unit_tests)
# These use the same words, each for its own machine; and one needs the kernel's header of TCP.
file(GLOB protocol_tests CONFIGURE_DEPENDS protocol/*.cpp)
set_source_files_properties(${protocol_tests} env/loopback.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
if(QUORUMLOCK_PORTABLE)
    set_property(SOURCE env/clock_test.cpp env/host_threads_test.cpp APPEND PROPERTY COMPILE_DEFINITIONS QUORUMLOCK_PORTABLE)
endif()

add_test(NAME unit.out_of_memory COMMAND out_of_memory)
# What was broken off half way may leak.
set_tests_properties(unit.out_of_memory PROPERTIES LABELS unit TIMEOUT ${computing_seconds} ENVIRONMENT ASAN_OPTIONS=detect_leaks=0)

# Under the address sanitizer in the builds of both compilers: gcc 12 destroys some temporaries twice.
# Some systems, such as RHEL, have the sanitizer's library in a package of its own.
include(CheckLinkerFlag)
check_linker_flag(CXX -fsanitize=address QUORUMLOCK_HAS_ASAN)
if(NOT QUORUMLOCK_HAS_ASAN)
    message(STATUS "The test coroutine_forms is not built. It needs the library of the address sanitizer.")
    unset(QUORUMLOCK_HAS_ASAN CACHE)  # It may be installed later.
elseif(NOT QUORUMLOCK_SANITIZE AND NOT QUORUMLOCK_COVERAGE)
    quorumlock_program(coroutine_forms SOURCES service/coroutine_test.cpp LIBRARIES ${test_libraries} GTest::gmock_main)
    target_compile_options(coroutine_forms PRIVATE ${quick_to_build} -fsanitize=address)
    target_link_options(coroutine_forms PRIVATE -fsanitize=address)
    add_test(NAME frameworks.coroutine_forms COMMAND coroutine_forms)
    set_tests_properties(frameworks.coroutine_forms PROPERTIES LABELS frameworks TIMEOUT ${computing_seconds})
endif()
