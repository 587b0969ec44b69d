set(wire_libraries ${QUORUMLOCK_LIBUV_TARGET} ${QUORUMLOCK_HIREDIS_TARGET})

quorumlock_program(quorumlock_floor SOURCES floor.cpp floor_client.cpp floor_socket.cpp LIBRARIES ${wire_libraries})
quorumlock_program(quorumlock_delay SOURCES delay.cpp floor_socket.cpp)
quorumlock_program(quorumlock_contender SOURCES contention/contender.cpp)
quorumlock_program(quorumlock_caller SOURCES outages/caller.cpp)
quorumlock_program(quorumlock_fleet SOURCES fleet/clients.cpp)
quorumlock_program(quorumlock_steps SOURCES steps.cpp)
quorumlock_program(quorumlock_sets SOURCES contention/sets.cpp)
quorumlock_program(quorumlock_alloc_count SOURCES alloc_count.cpp alloc_count_malloc.cpp LIBRARIES ${wire_libraries})
target_compile_options(quorumlock_alloc_count PRIVATE ${quorumlock_unoptimised})  # It measures no time.

quorumlock_program(quorumlock_quorum SOURCES quorum/quorum.cpp LIBRARIES benchmark::benchmark)
if(PKG_CONFIG_FOUND)
    pkg_check_modules(QUORUMLOCK_RIVAL QUIET IMPORTED_TARGET redis++)
endif()
if(QUORUMLOCK_RIVAL_FOUND)
    target_link_libraries(quorumlock_quorum PRIVATE PkgConfig::QUORUMLOCK_RIVAL)
    target_compile_definitions(quorumlock_quorum PRIVATE QUORUMLOCK_RIVAL_VERSION="${QUORUMLOCK_RIVAL_VERSION}")
endif()

file(GLOB micro_sources CONFIGURE_DEPENDS micro_*.cpp)
quorumlock_program(quorumlock_micro SOURCES ${micro_sources}
                   LIBRARIES benchmark::benchmark benchmark::benchmark_main ${wire_libraries})
quorumlock_unity(quorumlock_micro 0)

if(QUORUMLOCK_UNITY)
    quorumlock_precompiled(quorumlock_benchmark_headers <iostream> <thread> <quorumlock/lock_service.h>)
    foreach(name IN ITEMS caller contender fleet sets steps)
        quorumlock_reuse(quorumlock_${name} quorumlock_benchmark_headers)
    endforeach()
endif()
