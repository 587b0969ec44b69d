file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_library(quorumlock_test_support STATIC ${sources})
quorumlock_target_options(quorumlock_test_support)
quorumlock_test_code(quorumlock_test_support)
target_link_libraries(quorumlock_test_support PUBLIC quorumlock_internal quorumlock_sim_redis ${test_libraries})
# Where tools/daprd/build puts the Dapr sidecar.
file(GLOB daprd_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tools/daprd/*)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${daprd_sources})
execute_process(COMMAND ${PROJECT_SOURCE_DIR}/tools/daprd/build --path
                OUTPUT_VARIABLE daprd_path OUTPUT_STRIP_TRAILING_WHITESPACE)
set_source_files_properties(dapr_sidecar.cpp PROPERTIES COMPILE_DEFINITIONS QUORUMLOCK_DAPRD_PATH="${daprd_path}")
set_source_files_properties(redis_server.cpp PROPERTIES COMPILE_DEFINITIONS QUORUMLOCK_PRELOADS="${CMAKE_BINARY_DIR}/bin")
set_source_files_properties(otlp_receiver.cpp PROPERTIES COMPILE_DEFINITIONS
    QUORUMLOCK_OTLP_RECEIVER="${CMAKE_CURRENT_SOURCE_DIR}/otlp_receiver.py")

# The programs that tests start.
function(helper_program name)
    quorumlock_program(${name} SOURCES programs/${name}.cpp LIBRARIES ${ARGN})
    target_compile_options(${name} PRIVATE ${quick_to_build})
endfunction()
helper_program(broken_nodes GTest::gtest_main)
helper_program(contender quorumlock_test_support)
helper_program(early_exit OpenSSL::SSL)
target_compile_definitions(early_exit PRIVATE _GLIBCXX_ASSERTIONS)
helper_program(out_of_memory)
helper_program(slow_program)
helper_program(stalled_stderr ${QUORUMLOCK_LIBUV_TARGET})

# Libraries for LD_PRELOAD. They are never instrumented, because they go into other programs.
foreach(name IN ITEMS clock_shift late_server moving_name)
    add_library(${name} SHARED programs/${name}.cpp)
    target_compile_features(${name} PRIVATE cxx_std_23)
    target_compile_options(${name} PRIVATE -Wall -Wextra)
    target_link_libraries(${name} PRIVATE ${CMAKE_DL_LIBS})
    set_target_properties(${name} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
endforeach()
# A fortified read() is an inline function, which the library could not replace.
target_compile_options(late_server PRIVATE -U_FORTIFY_SOURCE)
add_dependencies(quorumlock_test_support late_server)
