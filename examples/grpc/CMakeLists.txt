# Builds the server against an installed quorumlock: cmake -B build && cmake --build build
cmake_minimum_required(VERSION 3.22)
project(grpc_server CXX)

find_package(quorumlock REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(LIBRARIES REQUIRED IMPORTED_TARGET grpc++>=1.39 protobuf sqlite3>=3.35)
find_program(PROTOC protoc REQUIRED)
find_program(GRPC_PLUGIN grpc_cpp_plugin REQUIRED)

add_custom_command(OUTPUT orders.pb.cc orders.pb.h orders.grpc.pb.cc orders.grpc.pb.h
                   COMMAND ${PROTOC} --plugin=protoc-gen-grpc=${GRPC_PLUGIN} --cpp_out=. --grpc_out=.
                           -I${PROJECT_SOURCE_DIR} orders.proto
                   DEPENDS orders.proto VERBATIM)
add_executable(grpc_server server.cpp orders.pb.cc orders.grpc.pb.cc)
target_include_directories(grpc_server SYSTEM PRIVATE ${PROJECT_BINARY_DIR})
target_link_libraries(grpc_server PRIVATE PkgConfig::LIBRARIES quorumlock::quorumlock)
