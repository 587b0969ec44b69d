# One program a file; each runs without arguments and is a test, and those that need a server
# beside them get one.
quorumlock_enable_c()
set(CMAKE_C_STANDARD 99)
file(GLOB example_sources CONFIGURE_DEPENDS *.cpp *.c)
# Where there are no tests there may be no GoogleTest.
set(test_examples own_node testing testing_with_the_double)
if(NOT QUORUMLOCK_TESTS)
    list(FILTER example_sources EXCLUDE REGEX "/(own_node|testing[a-z_]*)\\.cpp$")
endif()
set(hiredis_examples fence_redis_key migrating)
pkg_check_modules(QUORUMLOCK_SQLITE QUIET IMPORTED_TARGET sqlite3)
if(NOT QUORUMLOCK_SQLITE_FOUND)
    list(FILTER example_sources EXCLUDE REGEX "/fence_sqlite\\.cpp$")
endif()
quorumlock_precompiled(quorumlock_example_headers <iostream> <thread> <quorumlock/lock_service.h>)
target_compile_options(quorumlock_example_headers PRIVATE ${quorumlock_unoptimised} -g0)
foreach(source IN LISTS example_sources)
    get_filename_component(name ${source} NAME_WE)
    set(libraries ${QUORUMLOCK_LIBUV_TARGET})
    if(name IN_LIST test_examples)
        list(APPEND libraries GTest::gmock)
    endif()
    if(name STREQUAL "fence_sqlite")
        list(APPEND libraries PkgConfig::QUORUMLOCK_SQLITE)
    elseif(name IN_LIST hiredis_examples)
        list(APPEND libraries ${QUORUMLOCK_HIREDIS_TARGET})
    endif()
    quorumlock_program(example_${name} SOURCES ${source} LIBRARIES ${libraries})
    if(QUORUMLOCK_TESTS)  # Each runs once.
        target_compile_options(example_${name} PRIVATE ${quorumlock_unoptimised} -g0)
        # hiredis defines a macro that the system's headers read.
        if(QUORUMLOCK_UNITY AND source MATCHES "cpp$" AND NOT name IN_LIST hiredis_examples)
            quorumlock_reuse(example_${name} quorumlock_example_headers)
        endif()
    endif()
    set_target_properties(example_${name} PROPERTIES
                          RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin/examples
                          OUTPUT_NAME ${name})
    if(QUORUMLOCK_TESTS)
        set(command example_${name})
        if(name STREQUAL "to_a_collector")  # beside a receiver, which checks what came
            set(command ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/support/otlp_receiver.py
                        --run $<TARGET_FILE:example_${name}>)
        elseif(name IN_LIST hiredis_examples)  # beside a Redis server
            set(command ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/support/redis_servers.py
                        $<TARGET_FILE:example_${name}>)
        endif()
        add_test(NAME example.${name} COMMAND ${command})
        set_tests_properties(example.${name} PROPERTIES LABELS examples TIMEOUT 60
                             ENVIRONMENT QUORUMLOCK_NODES=memory:)
    endif()
endforeach()
