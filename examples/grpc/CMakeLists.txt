# Builds the server against an installed quorumlock: cmake -B build && cmake --build build
cmake_minimum_required(VERSION 4.4)
project(grpc_server CXX)

find_package(quorumlock REQUIRED)
find_package(SQLite3 3.35 REQUIRED)
find_package(Protobuf CONFIG QUIET)  # Without this file, as on Debian, gRPC finds protobuf itself.
find_package(gRPC 1.39 CONFIG QUIET)
if(gRPC_FOUND)
    set(grpc_libraries gRPC::grpc++ protobuf::libprotobuf)
else()  # The second choice, because pkg-config can take many minutes for a current gRPC.
    find_package(PkgConfig REQUIRED)
    pkg_check_modules(GRPC REQUIRED IMPORTED_TARGET grpc++>=1.39 protobuf)
    set(grpc_libraries PkgConfig::GRPC)
endif()
find_program(PROTOC protoc REQUIRED)
find_program(GRPC_PLUGIN grpc_cpp_plugin REQUIRED)

add_custom_command(OUTPUT orders.pb.cc orders.pb.h orders.grpc.pb.cc orders.grpc.pb.h
                   COMMAND ${PROTOC} --plugin=protoc-gen-grpc=${GRPC_PLUGIN} --cpp_out=. --grpc_out=.
                           -I${PROJECT_SOURCE_DIR} orders.proto
                   DEPENDS orders.proto VERBATIM)
add_executable(grpc_server server.cpp orders.pb.cc orders.grpc.pb.cc)
target_include_directories(grpc_server SYSTEM PRIVATE ${PROJECT_BINARY_DIR})
target_link_libraries(grpc_server PRIVATE ${grpc_libraries} SQLite::SQLite3 quorumlock::quorumlock)
