# Adds the server to quorumlock's own build if gRPC works here. Your copy needs only CMakeLists.txt.

function(quorumlock_add_grpc_server)
    set(not_built "The gRPC example is not built.")
    # Not find_package(gRPC), which is fatal if a plugin is missing. Not pkg_check_modules(), which
    # asks many more questions, and gRPC has so many dependencies that each answer is slow.
    foreach(kind IN ITEMS cflags libs)
        execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --${kind} "grpc++ >= 1.39" protobuf "sqlite3 >= 3.35"
                        OUTPUT_VARIABLE ${kind} RESULT_VARIABLE failed ERROR_QUIET)
        if(failed)
            message(STATUS "${not_built} It needs gRPC 1.39, protobuf and SQLite 3.35.")
            return()
        endif()
        separate_arguments(${kind} UNIX_COMMAND "${${kind}}")
    endforeach()
    list(TRANSFORM cflags REPLACE "^-I" -isystem)

    # The code is generated while configuring, so editors and linters find it.
    set(here ${CMAKE_CURRENT_FUNCTION_LIST_DIR})
    set(generated ${CMAKE_CURRENT_BINARY_DIR}/grpc)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${here}/orders.proto)
    find_program(QUORUMLOCK_PROTOC protoc)
    find_program(QUORUMLOCK_GRPC_PLUGIN grpc_cpp_plugin)
    file(MAKE_DIRECTORY ${generated}/new)
    execute_process(COMMAND ${QUORUMLOCK_PROTOC} --plugin=protoc-gen-grpc=${QUORUMLOCK_GRPC_PLUGIN}
                            --cpp_out=${generated}/new --grpc_out=${generated}/new orders.proto
                    WORKING_DIRECTORY ${here} RESULT_VARIABLE failed ERROR_VARIABLE why)
    if(failed)
        string(STRIP "${not_built} It needs a working protoc and grpc_cpp_plugin. ${why}" why)
        message(STATUS "${why}")
        return()
    endif()
    foreach(name IN ITEMS orders.pb.h orders.pb.cc orders.grpc.pb.h orders.grpc.pb.cc)
        file(COPY_FILE ${generated}/new/${name} ${generated}/${name} ONLY_IF_DIFFERENT)  # Avoids a rebuild.
    endforeach()

    # For example, protoc may be of another version than protobuf, or gRPC may use another standard library.
    file(SHA256 ${generated}/orders.pb.h header)
    if(NOT QUORUMLOCK_GRPC_PROBED STREQUAL "${header} ${CMAKE_CXX_FLAGS} ${libs}")
        file(WRITE ${generated}/new/probe.cpp "#include <grpcpp/grpcpp.h>
            #include \"orders.grpc.pb.h\"
            int main() { return grpc::ServerBuilder().AddListeningPort({}, {}).BuildAndStart() == nullptr; }")
        try_compile(QUORUMLOCK_GRPC_WORKS ${generated}/probe SOURCES ${generated}/new/probe.cpp ${generated}/new/orders.pb.cc
                    COMPILE_DEFINITIONS ${cflags} LINK_LIBRARIES ${libs} CXX_STANDARD 20 OUTPUT_VARIABLE log)
        if(NOT QUORUMLOCK_GRPC_WORKS)
            file(WRITE ${generated}/probe.log "${log}")
            message(STATUS "${not_built} A small program with gRPC does not build: see ${generated}/probe.log")
            return()
        endif()
        set(QUORUMLOCK_GRPC_PROBED "${header} ${CMAKE_CXX_FLAGS} ${libs}" CACHE INTERNAL "What last passed the probe")
    endif()

    set(stubs ${generated}/orders.pb.cc ${generated}/orders.grpc.pb.cc)
    set_source_files_properties(${stubs} PROPERTIES COMPILE_OPTIONS -w)
    quorumlock_program(example_grpc_server SOURCES ${here}/server.cpp ${stubs} LIBRARIES ${libs})
    target_include_directories(example_grpc_server SYSTEM PRIVATE ${generated})
    # Abseil includes <ciso646>, which has a #warning in a current gcc.
    target_compile_options(example_grpc_server PRIVATE ${cflags} -Wno-cpp "$<$<BOOL:${QUORUMLOCK_TESTS}>:-O0;-g0>")
    set_target_properties(example_grpc_server PROPERTIES
                          RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin/examples OUTPUT_NAME grpc_server)
endfunction()

quorumlock_add_grpc_server()
