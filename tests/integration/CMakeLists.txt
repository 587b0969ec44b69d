# The table of faults, for its tests and for the program that prints it.
file(GLOB fault_sources CONFIGURE_DEPENDS faults/*.cpp)
list(FILTER fault_sources EXCLUDE REGEX "_test[.]cpp$")
add_library(quorumlock_fault_rows STATIC ${fault_sources})
quorumlock_target_options(quorumlock_fault_rows)
quorumlock_test_code(quorumlock_fault_rows)
target_link_libraries(quorumlock_fault_rows PUBLIC ${test_libraries})
add_dependencies(quorumlock_fault_rows contender clock_shift)
target_compile_definitions(quorumlock_fault_rows PUBLIC
    QUORUMLOCK_CONTENDER="$<TARGET_FILE:contender>"
    # For a shell. LD_PRELOAD cannot hold a path with a space.
    "QUORUMLOCK_PRELOAD_CLOCK_SHIFT=\"LD_LIBRARY_PATH='$<TARGET_FILE_DIR:clock_shift>' LD_PRELOAD=libclock_shift.so\"")

quorumlock_program(history_client SOURCES histories/client.cpp)
target_compile_options(history_client PRIVATE ${quick_to_build})
quorumlock_program(maintenance_client SOURCES histories/maintenance_client.cpp)
target_compile_options(maintenance_client PRIVATE ${quick_to_build})
quorumlock_program(history_recorder
                   SOURCES histories/bare_majority.cpp histories/clients.cpp histories/history_faults.cpp histories/recorder.cpp
                   LIBRARIES quorumlock_fault_rows)
quorumlock_test_code(history_recorder)
add_dependencies(history_recorder history_client)
target_compile_definitions(history_recorder PRIVATE QUORUMLOCK_HISTORY_CLIENT="$<TARGET_FILE:history_client>")

file(GLOB sources CONFIGURE_DEPENDS */*_test.cpp languages/scenario_player_*.cpp)
list(FILTER sources EXCLUDE REGEX "/frameworks/[^/]*$")
# The command's main paths are a program of their own, for tools/test.
file(GLOB main_paths command/cli_lead_test.cpp command/cli_lock_test.cpp command/cli_once_test.cpp command/cli_run_test.cpp)
list(REMOVE_ITEM sources ${main_paths})
set(with_sidecar Dapr*:CliDapr.*:*.runs_on_a_dapr_sidecar:*.a_holder_without_a_fencing_token_writes_nothing/*)
quorumlock_tests(integration TIMEOUT 180 EXCEPT ${with_sidecar} SOURCES ${sources} LIBRARIES quorumlock_fault_rows)
quorumlock_entries(integration_tests dapr ${with_sidecar} 480)
quorumlock_test_code(integration_tests)
quorumlock_unity_by_directory(integration_tests command+bench+doctor languages+manual+monitoring
                              locks+deployments+faults+outages+process+support+waiting restarts+dapr)
add_dependencies(integration_tests early_exit moving_name stalled_stderr)
target_compile_definitions(integration_tests PRIVATE QUORUMLOCK_EARLY_EXIT="$<TARGET_FILE:early_exit>"
    QUORUMLOCK_STALLED_STDERR="$<TARGET_FILE:stalled_stderr>"
    QUORUMLOCK_SCENARIOS="${PROJECT_SOURCE_DIR}/bindings/scenarios.json")
if(TARGET example_fence_file)
    add_dependencies(integration_tests example_fence_file example_fence_redis_key example_fence_sqlite example_patterns)
    target_compile_definitions(integration_tests PRIVATE QUORUMLOCK_EXAMPLES="$<TARGET_FILE_DIR:example_fence_file>")
endif()
if(TARGET quorumlock_cli)
    quorumlock_tests(command TIMEOUT 120 SOURCES ${main_paths})
    quorumlock_test_code(command_tests)
    foreach(program IN ITEMS command_tests integration_tests)
        add_dependencies(${program} quorumlock_cli)
        target_compile_definitions(${program} PRIVATE QUORUMLOCK_CLI_PATH="$<TARGET_FILE:quorumlock_cli>")
    endforeach()

    file(GLOB sources CONFIGURE_DEPENDS faults/main/*.cpp)
    quorumlock_program(quorumlock_faults SOURCES ${sources} LIBRARIES quorumlock_fault_rows quorumlock_cli_parts)
    quorumlock_test_code(quorumlock_faults)
endif()

add_test(NAME integration.out_of_memory
         COMMAND ${PROJECT_SOURCE_DIR}/tests/support/redis_servers.py $<TARGET_FILE:out_of_memory>)
set_tests_properties(integration.out_of_memory PROPERTIES
                     LABELS integration TIMEOUT 120 ENVIRONMENT ASAN_OPTIONS=detect_leaks=0)

if(NOT QUORUMLOCK_SANITIZE AND NOT QUORUMLOCK_COVERAGE)
    add_subdirectory(frameworks)
endif()
