# The simulation: main/ is the program that runs seeds, self/ and truth/ are its tests, and the other
# directories are the simulated world.
pkg_check_modules(QUORUMLOCK_LUA REQUIRED IMPORTED_TARGET GLOBAL lua5.1)

# The servers alone: a kind of the conformance suite too.
file(GLOB redis_sources CONFIGURE_DEPENDS redis/*.cpp)
add_library(quorumlock_sim_redis STATIC ${redis_sources})
quorumlock_target_options(quorumlock_sim_redis)
quorumlock_unity(quorumlock_sim_redis 0)
target_link_libraries(quorumlock_sim_redis
    PUBLIC quorumlock_internal OpenSSL::Crypto
    PRIVATE PkgConfig::QUORUMLOCK_LUA)

file(GLOB world_sources CONFIGURE_DEPENDS
     world/*.cpp dapr/*.cpp plan/*.cpp clients/*.cpp simulation/*.cpp checkers/*.cpp)
add_library(quorumlock_sim_world STATIC ${world_sources})
quorumlock_target_options(quorumlock_sim_world)
quorumlock_unity(quorumlock_sim_world 0)
set_target_properties(quorumlock_sim_world PROPERTIES UNITY_BUILD_MODE GROUP)
foreach(source IN LISTS world_sources)
    cmake_path(GET source PARENT_PATH directory)
    cmake_path(GET directory FILENAME group)
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
endforeach()
target_link_libraries(quorumlock_sim_world
    PUBLIC quorumlock_sim_redis ${QUORUMLOCK_LIBUV_TARGET})

file(GLOB sim_main_sources CONFIGURE_DEPENDS main/*.cpp)
if(sim_main_sources)
    find_package(CLI11 REQUIRED)
    quorumlock_program(quorumlock_sim SOURCES ${sim_main_sources}
                       LIBRARIES quorumlock_sim_world CLI11::CLI11)
    # The same seeds each time, so that the same code gives the same result. tools/test --full takes
    # fresh ones. A sanitizer is slower by far; what it can find does not need so many.
    set(seeds 2500)
    if(QUORUMLOCK_SANITIZE OR QUORUMLOCK_COVERAGE)
        set(seeds 300)
    endif()
    add_test(NAME sim.seeds COMMAND quorumlock_sim --seeds ${seeds})
    add_test(NAME sim.failed_seeds
             COMMAND quorumlock_sim --file ${CMAKE_CURRENT_SOURCE_DIR}/failed_seeds.txt)
    add_test(NAME sim.same_seed_same_trace COMMAND quorumlock_sim --seeds 200 --twice)
    set_tests_properties(sim.seeds sim.failed_seeds sim.same_seed_same_trace
                         PROPERTIES LABELS sim TIMEOUT 600)
endif()

file(GLOB sim_test_sources CONFIGURE_DEPENDS self/*.cpp truth/*.cpp)
quorumlock_program(sim_tests SOURCES ${sim_test_sources}
                   LIBRARIES quorumlock_sim_world ${test_libraries} GTest::gmock_main)
quorumlock_unity(sim_tests 6)
target_compile_options(sim_tests PRIVATE ${quick_to_build})
quorumlock_precompile(sim_tests)
gtest_discover_tests(sim_tests DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60
                     TEST_PREFIX sim. PROPERTIES LABELS sim TIMEOUT 120)
