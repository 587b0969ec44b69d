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
quorumlock_unity_by_directory(quorumlock_sim_world)
target_link_libraries(quorumlock_sim_world
    PUBLIC quorumlock_sim_redis ${QUORUMLOCK_LIBUV_TARGET})

foreach(library IN ITEMS quorumlock_sim_redis quorumlock_sim_world)
    target_compile_options(${library} PRIVATE "${quorumlock_lightly_optimised}")
endforeach()
target_precompile_headers(quorumlock_sim_world PRIVATE <algorithm> <deque> <map> <set> <quorumlock/named_locks.h>)

find_package(CLI11 REQUIRED)
file(GLOB sources CONFIGURE_DEPENDS main/*.cpp)
quorumlock_program(quorumlock_sim SOURCES ${sources} LIBRARIES quorumlock_sim_world CLI11::CLI11)
quorumlock_unity(quorumlock_sim 0)
target_compile_options(quorumlock_sim PRIVATE "${quorumlock_lightly_optimised}")

# The same seeds each time, so that the same code gives the same result. tools/test --full takes fresh ones.
add_test(NAME sim.seeds COMMAND quorumlock_sim --seeds 500)
add_test(NAME sim.failed_seeds COMMAND quorumlock_sim --file ${CMAKE_CURRENT_SOURCE_DIR}/failed_seeds.txt)
add_test(NAME seeds.same_seed_same_trace COMMAND quorumlock_sim --seeds 200 --twice)
set_tests_properties(sim.seeds sim.failed_seeds PROPERTIES LABELS sim TIMEOUT 900 COST 100)
set_tests_properties(seeds.same_seed_same_trace PROPERTIES LABELS seeds TIMEOUT 900)
if(QUORUMLOCK_SANITIZE OR QUORUMLOCK_COVERAGE)
    set_tests_properties(sim.seeds seeds.same_seed_same_trace PROPERTIES TIMEOUT 3600)
else()
    add_test(NAME seeds.more COMMAND quorumlock_sim --first 501 --seeds 2000)
    set_tests_properties(seeds.more PROPERTIES LABELS seeds TIMEOUT 900 COST 100)
endif()

file(GLOB sources CONFIGURE_DEPENDS self/*.cpp truth/*.cpp)
quorumlock_tests(sim TIMEOUT 120 SOURCES ${sources} LIBRARIES quorumlock_sim_world)
quorumlock_test_code(sim_tests)
