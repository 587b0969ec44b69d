find_package(GTest REQUIRED)
include(GoogleTest)

# Tests probe locks on purpose. tests/mistakes checks the warnings.
add_compile_definitions(QUORUMLOCK_NO_MISTAKE_WARNINGS)

pkg_check_modules(QUORUMLOCK_SQLITE REQUIRED IMPORTED_TARGET sqlite3>=3.25)  # window functions
set(test_libraries GTest::gmock GTest::gtest PkgConfig::QUORUMLOCK_SQLITE
    ${QUORUMLOCK_LIBUV_TARGET} ${QUORUMLOCK_HIREDIS_TARGET} OpenSSL::SSL OpenSSL::Crypto)

# Half of a build's time was the optimisation of tests, which run once. Not for models and the
# simulation, which run long.
set(quick_to_build -O0 -g1)
# Each test reads these again, unless they are read once for all.
function(quorumlock_precompile target)
    target_precompile_headers(${target} PRIVATE
        <gmock/gmock.h> <gtest/gtest.h> <quorumlock/lock_service.h> <quorumlock/named_locks.h>)
endfunction()

file(GLOB_RECURSE support_sources CONFIGURE_DEPENDS support/*.cpp)
if(support_sources)
    add_library(quorumlock_test_support STATIC ${support_sources})
    quorumlock_target_options(quorumlock_test_support)
    quorumlock_unity(quorumlock_test_support 9)
    target_compile_options(quorumlock_test_support PRIVATE ${quick_to_build})
    quorumlock_precompile(quorumlock_test_support)
    target_link_libraries(quorumlock_test_support PUBLIC quorumlock_internal quorumlock_sim_redis ${test_libraries})
    target_compile_definitions(quorumlock_test_support PUBLIC QUORUMLOCK_NO_MISTAKE_WARNINGS)
    list(PREPEND test_libraries quorumlock_test_support)
    # Where tools/daprd/build puts the Dapr sidecar; tests that need it look there.
    file(GLOB daprd_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tools/daprd/*)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${daprd_sources})
    execute_process(COMMAND ${PROJECT_SOURCE_DIR}/tools/daprd/build --path
                    OUTPUT_VARIABLE daprd_path OUTPUT_STRIP_TRAILING_WHITESPACE)
    target_compile_definitions(quorumlock_test_support PRIVATE
        QUORUMLOCK_DAPRD_PATH="${daprd_path}"
        QUORUMLOCK_OTLP_RECEIVER="${CMAKE_CURRENT_SOURCE_DIR}/support/otlp_receiver.py")
endif()

# quorumlock_tests(label [TIMEOUT seconds]): every .cpp below tests/<label> in one program
# <label>_tests, each test case an entry of ctest, but for those of suites named Full..., which
# tools/test --full runs by itself.
function(quorumlock_tests label)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "TIMEOUT" "LIBRARIES")
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${label}/*.cpp)
    if(label STREQUAL "integration")
        list(REMOVE_ITEM sources ${fault_sources} ${fault_main_sources})
    endif()
    if(NOT sources)
        return()
    endif()
    set(name ${label}_tests)
    quorumlock_program(${name} SOURCES ${sources}
                       LIBRARIES ${test_libraries} ${arg_LIBRARIES} GTest::gmock_main)
    if(NOT label STREQUAL "model")
        target_compile_options(${name} PRIVATE ${quick_to_build})
        quorumlock_unity(${name} 9)
    endif()
    quorumlock_precompile(${name})
    set(properties LABELS ${label} TIMEOUT ${arg_TIMEOUT})
    if(TARGET quorumlock_cli)
        add_dependencies(${name} quorumlock_cli)
        target_compile_definitions(${name} PRIVATE
            QUORUMLOCK_CLI_PATH="$<TARGET_FILE:quorumlock_cli>")
    endif()
    if(label STREQUAL "integration" AND TARGET example_fence_file)
        foreach(example IN ITEMS fence_file fence_redis_key fence_sqlite)
            if(TARGET example_${example})
                add_dependencies(${name} example_${example})
            endif()
        endforeach()
        target_compile_definitions(${name} PRIVATE
            QUORUMLOCK_EXAMPLES="$<TARGET_FILE_DIR:example_fence_file>")
    endif()
    gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60
                         TEST_FILTER "-Full*" TEST_PREFIX ${label}. PROPERTIES ${properties})
endfunction()

set(cli_parts)
if(TARGET quorumlock_cli_parts)
    set(cli_parts quorumlock_cli_parts)
endif()
quorumlock_tests(unit TIMEOUT 60 LIBRARIES ${cli_parts})
# These use the same words, each for its own machine; and one needs the kernel's header of TCP.
file(GLOB protocol_tests CONFIGURE_DEPENDS unit/protocol/*.cpp)
set_source_files_properties(${protocol_tests} unit/env/loopback.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set_source_files_properties(integration/scenarios_test.cpp PROPERTIES COMPILE_DEFINITIONS
    QUORUMLOCK_SCENARIOS="${PROJECT_SOURCE_DIR}/bindings/scenarios.json")
# Millions of states, and no code of the library: nothing for a sanitizer.
if(NOT QUORUMLOCK_SANITIZE)
    quorumlock_tests(model TIMEOUT 600)
endif()
quorumlock_tests(conformance TIMEOUT 120)
# Under the address sanitizer, the conformance tests run on the portable implementation of lib/env/os.
# Its object comes before the archive, so the linker leaves out the one for Linux.
if(QUORUMLOCK_PORTABLE)
    set_property(SOURCE unit/env/clock_test.cpp APPEND PROPERTY COMPILE_DEFINITIONS QUORUMLOCK_PORTABLE)
else()
    add_library(quorumlock_portable OBJECT EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/lib/env/os/portable.cpp)
    quorumlock_library_options(quorumlock_portable)
    if(QUORUMLOCK_SANITIZE MATCHES "address")
        target_sources(conformance_tests PRIVATE $<TARGET_OBJECTS:quorumlock_portable>)
    endif()
endif()
# One of many processes that contend for locks.
quorumlock_program(contender SOURCES contender/contender.cpp LIBRARIES ${test_libraries})
# A program that ends while its service is open.
quorumlock_program(out_of_memory SOURCES out_of_memory/out_of_memory.cpp)
add_test(NAME unit.out_of_memory COMMAND out_of_memory)
# What was broken off half way may leak.
set_tests_properties(unit.out_of_memory PROPERTIES
                     LABELS unit TIMEOUT 60 ENVIRONMENT ASAN_OPTIONS=detect_leaks=0)
add_dependencies(unit_tests out_of_memory)
# Under the address sanitizer in the builds of both compilers: gcc 12 destroys some temporaries twice.
if(NOT QUORUMLOCK_SANITIZE AND NOT QUORUMLOCK_COVERAGE)
    quorumlock_program(coroutine_forms SOURCES unit/service/coroutine_test.cpp
                       LIBRARIES ${test_libraries} GTest::gmock_main)
    target_compile_options(coroutine_forms PRIVATE ${quick_to_build} -fsanitize=address)
    target_link_options(coroutine_forms PRIVATE -fsanitize=address)
    add_test(NAME unit.coroutine_forms COMMAND coroutine_forms)
    set_tests_properties(unit.coroutine_forms PROPERTIES LABELS unit TIMEOUT 60)
    add_dependencies(unit_tests coroutine_forms)
endif()
quorumlock_program(early_exit SOURCES early_exit/early_exit.cpp LIBRARIES OpenSSL::SSL)
# The table of faults: of its rows tests are made, and the program that prints it.
file(GLOB fault_sources CONFIGURE_DEPENDS integration/faults/*.cpp)
list(FILTER fault_sources EXCLUDE REGEX "_test\\.cpp$")
file(GLOB fault_main_sources CONFIGURE_DEPENDS integration/faults/main/*.cpp)
add_library(quorumlock_fault_rows STATIC ${fault_sources})
quorumlock_target_options(quorumlock_fault_rows)
quorumlock_unity(quorumlock_fault_rows 9)
target_compile_options(quorumlock_fault_rows PRIVATE ${quick_to_build})
target_link_libraries(quorumlock_fault_rows PUBLIC ${test_libraries})
add_dependencies(quorumlock_fault_rows contender clock_shift)
target_compile_definitions(quorumlock_fault_rows PRIVATE
    QUORUMLOCK_CONTENDER="$<TARGET_FILE:contender>"
    QUORUMLOCK_CLOCK_SHIFT="$<TARGET_FILE:clock_shift>")
if(TARGET quorumlock_cli_parts)
    quorumlock_program(quorumlock_faults SOURCES ${fault_main_sources}
                       LIBRARIES quorumlock_fault_rows quorumlock_cli_parts)
    target_compile_options(quorumlock_faults PRIVATE ${quick_to_build})
endif()
quorumlock_tests(integration TIMEOUT 120 LIBRARIES quorumlock_fault_rows)
add_dependencies(integration_tests contender early_exit)
target_compile_definitions(integration_tests PRIVATE
    QUORUMLOCK_CONTENDER="$<TARGET_FILE:contender>"
    QUORUMLOCK_EARLY_EXIT="$<TARGET_FILE:early_exit>")
add_subdirectory(sim)
add_subdirectory(fuzz)
# For servers of tests whose clocks are off. Never instrumented: it goes into other programs.
add_library(clock_shift SHARED clock_shift/clock_shift.cpp)
target_compile_features(clock_shift PRIVATE cxx_std_20)
target_compile_options(clock_shift PRIVATE -Wall -Wextra)
add_dependencies(integration_tests clock_shift)
# For clients of tests whose server's name moves.
add_library(moving_name SHARED moving_name/moving_name.cpp)
target_compile_features(moving_name PRIVATE cxx_std_20)
target_compile_options(moving_name PRIVATE -Wall -Wextra)
target_link_libraries(moving_name PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(moving_name PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set_property(SOURCE integration/cli_doctor_test.cpp APPEND PROPERTY COMPILE_DEFINITIONS
             QUORUMLOCK_CLOCK_SHIFT="$<TARGET_FILE:clock_shift>")
# What the documentation gives to be pasted is what is tried.
set_property(SOURCE integration/acl_test.cpp integration/cli_cluster_test.cpp
                    integration/cli_list_test.cpp integration/cli_lock_test.cpp
                    integration/cli_jobs_test.cpp integration/cli_usage_test.cpp
                    integration/operations_test.cpp
                    unit/telemetry/queries_test.cpp
             APPEND PROPERTY COMPILE_DEFINITIONS QUORUMLOCK_PROJECT="${PROJECT_SOURCE_DIR}")

find_package(Python3 3.8 REQUIRED COMPONENTS Interpreter)

add_test(NAME integration.out_of_memory
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/support/with_redis.py
                 $<TARGET_FILE:out_of_memory>)
set_tests_properties(integration.out_of_memory PROPERTIES
                     LABELS integration TIMEOUT 120 ENVIRONMENT ASAN_OPTIONS=detect_leaks=0)

foreach(script IN ITEMS tidy self_test)
    add_test(NAME tidy.${script}
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy/${script}.py)
    set_tests_properties(tidy.${script} PROPERTIES LABELS tidy TIMEOUT 120)
endforeach()
# The README's picture is what its script draws.
add_test(NAME tidy.picture COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/docs/pictures/quorum.py
                                   --check)
set_tests_properties(tidy.picture PROPERTIES LABELS tidy TIMEOUT 120)

# That the suite which users run on their nodes finds what is wrong with them.
quorumlock_program(broken_nodes SOURCES broken/broken_nodes.cpp
                   LIBRARIES GTest::gtest_main)
target_compile_options(broken_nodes PRIVATE ${quick_to_build})
add_test(NAME conformance.broken_nodes
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/broken/broken_nodes.py
                 $<TARGET_FILE:broken_nodes>)
set_tests_properties(conformance.broken_nodes PROPERTIES LABELS conformance TIMEOUT 300)
# A build of only the conformance tests, such as the sanitizer pass, runs this one as well.
add_dependencies(conformance_tests broken_nodes)

foreach(server IN ITEMS valkey-9.1 redis-8.8 redis-6.2)
    add_test(NAME conformance.${server}
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/conformance/other_servers.py
                     $<TARGET_FILE:conformance_tests> ${server})
    set_tests_properties(conformance.${server} PROPERTIES
                         LABELS conformance TIMEOUT 500 SKIP_RETURN_CODE 77)
endforeach()

if(TARGET quorumlock_cli)
    add_test(NAME integration.deployments
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/integration/deployments.py
                     ${CMAKE_BINARY_DIR}/bin --short)
    add_test(NAME integration.primary_restarts
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/integration/primary_restarts.py
                     $<TARGET_FILE:quorumlock_cli>)
    add_test(NAME integration.jobs_on_deployments
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/integration/jobs_on_deployments.py
                     $<TARGET_FILE:quorumlock_cli>)
    set_tests_properties(integration.deployments integration.primary_restarts
                         integration.jobs_on_deployments PROPERTIES LABELS integration TIMEOUT 300)
endif()

# promtool is optional, because Debian's package of it also starts a server.
find_program(PROMTOOL promtool)
if(PROMTOOL)
    add_test(NAME integration.alert_rules
             COMMAND ${PROMTOOL} test rules alerts_test.yml job-alerts_test.yml
             WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/prometheus)
    set_tests_properties(integration.alert_rules PROPERTIES LABELS integration TIMEOUT 60)
endif()

# Files for other programs, read by these; the reader comes from PyPI.
if(TARGET quorumlock_cli)
    add_test(NAME integration.bench_files
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/bench_files/bench_files.py
                     $<TARGET_FILE:quorumlock_cli>)
    set_tests_properties(integration.bench_files PROPERTIES LABELS integration TIMEOUT 300)
endif()

# The site of the documentation, in a browser. MkDocs comes from PyPI.
if(TARGET quorumlock_cli)
    add_test(NAME tidy.site COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/site/site_test.py
                                    $<TARGET_FILE:quorumlock_cli>)
    set_tests_properties(tidy.site PROPERTIES LABELS tidy TIMEOUT 600 SKIP_RETURN_CODE 77)
endif()

# The packages, as users install them. They take test tools from PyPI and npm.
if(TARGET quorumlock_alone)
    foreach(language IN ITEMS python node)
        set(folder ${PROJECT_SOURCE_DIR}/bindings/${language})
        add_test(NAME bindings.${language} COMMAND sh -c "${folder}/build && ${folder}/test")
        set_tests_properties(bindings.${language} PROPERTIES LABELS bindings TIMEOUT 600)
    endforeach()
endif()

if(TARGET quorumlock_cli AND NOT QUORUMLOCK_SANITIZE AND NOT QUORUMLOCK_COVERAGE)
    add_subdirectory(upgrade)
    add_subdirectory(frameworks)
    add_test(NAME mistakes.cpp_and_shell
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/mistakes/cpp_and_shell.py)
    set_tests_properties(mistakes.cpp_and_shell PROPERTIES LABELS mistakes TIMEOUT 300
                         ENVIRONMENT NEW_QUORUMLOCK=$<TARGET_FILE:quorumlock_cli>)
endif()

# For tools/mutants: the library with an object for each file, so that a mutant compiles only one.
add_library(quorumlock_separate STATIC EXCLUDE_FROM_ALL ${lib_sources})
quorumlock_library_options(quorumlock_separate)
# At -Og, gcc 12 warns wrongly of std::stop_source.
target_compile_options(quorumlock_separate PRIVATE -Og -g0 $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
target_compile_definitions(quorumlock_separate PRIVATE QUORUMLOCK_DAPR=1)
target_link_libraries(quorumlock_separate PRIVATE nlohmann_json::nlohmann_json)
target_precompile_headers(quorumlock_separate PRIVATE <algorithm> <array> <atomic> <charconv> <chrono>
    <functional> <map> <memory> <mutex> <optional> <span> <stop_token> <string> <variant> <vector>)
# Without unity builds, clang-tidy would find each file twice.
set_target_properties(quorumlock_separate PROPERTIES EXPORT_COMPILE_COMMANDS ${QUORUMLOCK_UNITY})
# That the mutants still fit the code; tools/mutants runs them.
add_test(NAME mutants.match COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/mutants --check-only)
add_test(NAME mutants.self_test
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/mutants/self_test.py)
set_tests_properties(mutants.match mutants.self_test PROPERTIES LABELS tidy TIMEOUT 120)

# A sanitizer's speed is nobody's.
if(TARGET quorumlock_floor AND TARGET quorumlock_cli AND NOT QUORUMLOCK_SANITIZE AND NOT QUORUMLOCK_COVERAGE)
    add_subdirectory(benchmarks)
endif()

# Every public header compiles on its own. Those of the conformance suite cost as much as all others
# together: one by one they are compiled where every file is.
file(GLOB_RECURSE public_headers CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR}/include
     ${PROJECT_SOURCE_DIR}/include/*.h)
if(QUORUMLOCK_UNITY)
    list(FILTER public_headers EXCLUDE REGEX "/conformance/")
endif()
list(FILTER public_headers EXCLUDE REGEX "asio")  # See tests/frameworks.
set(header_sources)
foreach(header IN LISTS public_headers)
    string(MAKE_C_IDENTIFIER ${header} name)
    set(source ${CMAKE_CURRENT_BINARY_DIR}/headers/${name}.cpp)
    file(GENERATE OUTPUT ${source} CONTENT "#include <${header}>\n#include <${header}>\n")
    list(APPEND header_sources ${source})
endforeach()
add_library(public_headers OBJECT ${header_sources})
quorumlock_target_options(public_headers)
target_compile_options(public_headers PRIVATE ${quick_to_build})
target_link_libraries(public_headers PRIVATE quorumlock_internal GTest::gmock)
if(QUORUMLOCK_SANITIZE)
    set_target_properties(public_headers PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

# The consumer builds uninstrumented programs, so it needs an uninstrumented library.
if(QUORUMLOCK_INSTALL AND NOT QUORUMLOCK_SANITIZE AND NOT QUORUMLOCK_COVERAGE)
    foreach(step IN ITEMS install configure find_package without_gtest readme subdirectory)
        add_test(NAME consumer.${step}
                 COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/consumer/consumer_test.py
                         ${step} --cmake ${CMAKE_COMMAND} --generator ${CMAKE_GENERATOR}
                         --compiler ${CMAKE_CXX_COMPILER}
                         --launcher "${CMAKE_CXX_COMPILER_LAUNCHER}"
                         --build ${PROJECT_BINARY_DIR} --work ${PROJECT_BINARY_DIR}/consumer)
        set_tests_properties(consumer.${step} PROPERTIES
                             LABELS consumer TIMEOUT 600 PROCESSORS 2
                             FIXTURES_REQUIRED consumer_prefix)
    endforeach()
    set_tests_properties(consumer.install PROPERTIES FIXTURES_REQUIRED "")
    set_tests_properties(consumer.install PROPERTIES FIXTURES_SETUP consumer_prefix)
endif()
