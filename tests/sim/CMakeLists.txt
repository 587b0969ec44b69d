# The simulation: main/ is the program that runs seeds, self/ and truth/ are its tests, and the other
# directories are the simulated world.

# The servers alone: a kind of the conformance suite too.
file(GLOB redis_sources CONFIGURE_DEPENDS redis/*.cpp)
add_library(quorumlock_sim_redis STATIC ${redis_sources})
quorumlock_target_options(quorumlock_sim_redis)
file(GLOB lua_sources CONFIGURE_DEPENDS redis/lua*.cpp)
# The Lua engine is a unit of its own, so that lua54_tests can replace it.
quorumlock_unity(quorumlock_sim_redis 0)
set_target_properties(quorumlock_sim_redis PROPERTIES UNITY_BUILD_MODE GROUP)
set_source_files_properties(${redis_sources} PROPERTIES UNITY_GROUP server)
set_source_files_properties(${lua_sources} PROPERTIES UNITY_GROUP lua)
target_link_libraries(quorumlock_sim_redis
    PUBLIC quorumlock_internal OpenSSL::Crypto
    PRIVATE PkgConfig::QUORUMLOCK_LUA)

file(GLOB world_sources CONFIGURE_DEPENDS
     world/*.cpp dapr/*.cpp plan/*.cpp record/*.cpp clients/*.cpp simulation/*.cpp checkers/*.cpp cluster/*.cpp)
add_library(quorumlock_sim_world STATIC ${world_sources})
quorumlock_target_options(quorumlock_sim_world)
quorumlock_unity_by_directory(quorumlock_sim_world checkers+plan+record cluster+clients+dapr+world)
target_link_libraries(quorumlock_sim_world
    PUBLIC quorumlock_sim_redis ${QUORUMLOCK_LIBUV_TARGET})

foreach(library IN ITEMS quorumlock_sim_redis quorumlock_sim_world)
    target_compile_options(${library} PRIVATE "${quorumlock_lightly_optimised}")
endforeach()
target_precompile_headers(quorumlock_sim_world PRIVATE ${quorumlock_extern_format} <algorithm> <deque> <map> <set>
                          <quorumlock/named_locks.h>)

file(GLOB sources CONFIGURE_DEPENDS main/*.cpp)
quorumlock_program(quorumlock_sim SOURCES ${sources} LIBRARIES quorumlock_sim_world CLI11::CLI11)
quorumlock_unity(quorumlock_sim 0)
target_compile_options(quorumlock_sim PRIVATE "${quorumlock_lightly_optimised}")

# The same seeds each time, so that the same code gives the same result. tools/test --full takes fresh ones.
add_test(NAME sim.seeds COMMAND quorumlock_sim --seeds 500)
add_test(NAME sim.failed_seeds COMMAND quorumlock_sim --file ${CMAKE_CURRENT_SOURCE_DIR}/failed_seeds.txt)
add_test(NAME seeds.same_seed_same_trace COMMAND quorumlock_sim --seeds 200 --twice)
set_tests_properties(sim.seeds sim.failed_seeds PROPERTIES LABELS "sim;everyday" TIMEOUT 900 COST 100)
set_tests_properties(seeds.same_seed_same_trace PROPERTIES LABELS seeds TIMEOUT 900)
if(QUORUMLOCK_SANITIZE OR QUORUMLOCK_COVERAGE)
    set_tests_properties(sim.seeds seeds.same_seed_same_trace PROPERTIES TIMEOUT 3600)
else()
    add_test(NAME seeds.more COMMAND quorumlock_sim --first 501 --seeds 2000)
    set_tests_properties(seeds.more PROPERTIES LABELS seeds TIMEOUT 900 COST 100)
endif()

file(GLOB sources CONFIGURE_DEPENDS self/*.cpp truth/*.cpp)
quorumlock_tests(sim TIMEOUT ${computing_seconds} SOURCES ${sources} LIBRARIES quorumlock_sim_world)
quorumlock_test_code(sim_tests)
# These test the library's rules too, so .ci/run has them.
add_test(NAME integration.simulated_cluster COMMAND sim_tests --gtest_filter=SimulatedCluster*:TruthCluster*)
set_tests_properties(integration.simulated_cluster PROPERTIES LABELS integration TIMEOUT 900)

# The tests of our scripts again, under Lua 5.4. Its library must come before that of 5.1.
quorumlock_program(lua54_tests SOURCES self/portable_scripts_test.cpp ${lua_sources}
                   LIBRARIES PkgConfig::QUORUMLOCK_LUA54 quorumlock_sim_world ${test_libraries} GTest::gmock_main)
target_compile_options(lua54_tests PRIVATE ${quick_to_build})
quorumlock_unity(lua54_tests 0)
add_test(NAME sim.lua54 COMMAND lua54_tests)
set_tests_properties(sim.lua54 PROPERTIES LABELS sim TIMEOUT 900)
target_compile_definitions(sim_tests PRIVATE QUORUMLOCK_LUA_VERSION="Lua 5.1")
target_compile_definitions(lua54_tests PRIVATE QUORUMLOCK_LUA_VERSION="Lua 5.4")
