set(wire_libraries ${QUORUMLOCK_LIBUV_TARGET} ${QUORUMLOCK_HIREDIS_TARGET})

file(GLOB floor_sources CONFIGURE_DEPENDS floor*.cpp)
if(floor_sources)
    quorumlock_program(quorumlock_floor SOURCES ${floor_sources} LIBRARIES ${wire_libraries})
endif()

quorumlock_program(quorumlock_delay SOURCES delay.cpp floor_socket.cpp)

file(GLOB alloc_count_sources CONFIGURE_DEPENDS alloc_count*.cpp)
if(alloc_count_sources)
    quorumlock_program(quorumlock_alloc_count SOURCES ${alloc_count_sources}
                       LIBRARIES ${wire_libraries})
endif()

file(GLOB micro_sources CONFIGURE_DEPENDS micro_*.cpp)
if(micro_sources)
    find_package(benchmark REQUIRED)
    quorumlock_program(quorumlock_micro SOURCES ${micro_sources}
                       LIBRARIES benchmark::benchmark benchmark::benchmark_main ${wire_libraries})
endif()

# Compares our HTTP with libcurl's, which nothing else needs.
pkg_check_modules(QUORUMLOCK_CURL QUIET IMPORTED_TARGET libcurl)
if(QUORUMLOCK_CURL_FOUND)
    quorumlock_program(quorumlock_dapr SOURCES dapr.cpp LIBRARIES PkgConfig::QUORUMLOCK_CURL)
endif()
quorumlock_program(quorumlock_observers SOURCES observers.cpp)
quorumlock_program(quorumlock_wake SOURCES wake.cpp)
quorumlock_program(quorumlock_several SOURCES several.cpp)
