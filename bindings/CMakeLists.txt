# The binaries of the Python and Node.js packages. All of them end up in this build directory:
#
#   libquorumlock.so     the C interface, for Python    target quorumlock_alone
#                        and .NET; quorumlock.dll on Windows
#   libquorumlock.node   the Node.js addon              target quorumlock_node, also built by quorumlock_alone
#   quorumlock           the command, for Python        target quorumlock_cli_alone
#   jni/                 the library of the jar         target quorumlock_jni, if a JDK is installed
#   licenses/            of the code that they contain
#
# Each contains the library, and each dependency that is available as an archive. The symbols of the
# dependencies are hidden, because Python and Node.js have copies of their own.
if(QUORUMLOCK_SANITIZE OR QUORUMLOCK_COVERAGE)
    return()  # Their runtimes belong to a program, not to a library that Python loads.
endif()
include(package/archives.cmake)
include(package/licenses.cmake)
include(package/node_headers.cmake)

# The archives come first, so the linker drops the shared libraries that `library` brings for the same code.
function(quorumlock_contain target library)
    target_sources(${target} PRIVATE $<TARGET_OBJECTS:quorumlock> ${archive_sources})
    target_link_libraries(${target} PRIVATE ${archives} ${library} ${CMAKE_DL_LIBS})
    set_target_properties(${target} PROPERTIES LINKER_LANGUAGE CXX
        LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
    if(APPLE)
        target_link_options(${target} PRIVATE LINKER:-dead_strip)
    else()
        target_link_options(${target} PRIVATE LINKER:--as-needed LINKER:--gc-sections -s ${runtime_options})
    endif()
endfunction()

# A library that an interpreter loads. `exports` is a version script. LLVM's linker for Windows reads none, so there
# the sources mark their exports, or the target has a .def file.
function(quorumlock_loadable target file exports)
    quorumlock_contain(${target} quorumlock_internal)
    cmake_path(GET file STEM name)
    cmake_path(GET file EXTENSION suffix)
    set(exports ${CMAKE_CURRENT_SOURCE_DIR}/${exports})
    set_target_properties(${target} PROPERTIES PREFIX "" OUTPUT_NAME ${name} SUFFIX ${suffix} LINK_DEPENDS ${exports})
    if(APPLE)
        file(READ ${exports} script)
        string(REGEX MATCH "global:([^:]*)local:" names "${script}")
        string(REGEX MATCHALL "[A-Za-z_*]+" names "${CMAKE_MATCH_1}")
        list(TRANSFORM names PREPEND LINKER:-exported_symbol,_)
        target_link_options(${target} PRIVATE ${names})
        # A linked program asks for this name. The packages rename the file to it.
        get_target_property(type ${target} TYPE)
        if(type STREQUAL "SHARED_LIBRARY")
            set_target_properties(${target} PROPERTIES NO_SONAME ON)
            target_link_options(${target} PRIVATE LINKER:-install_name,@rpath/${name}.dylib)
        endif()
    elseif(NOT WIN32)
        # nodelete: Node.js unloads an addon when the last worker that uses it ends. A thread of ours may
        # still look up a host name then.
        target_link_options(${target} PRIVATE LINKER:-z,nodelete LINKER:--version-script=${exports})
    endif()
endfunction()

add_library(quorumlock_alone SHARED)
if(WIN32)
    quorumlock_loadable(quorumlock_alone quorumlock.dll exports.map)
    set(c_header ${PROJECT_SOURCE_DIR}/include/quorumlock/c.h)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${c_header})
    file(READ ${c_header} text)
    string(REGEX MATCHALL "\n[a-z][^(\n;]*ql_[a-z0-9_]+[(]" functions "${text}")
    list(TRANSFORM functions REPLACE ".*(ql_[a-z0-9_]+)[(]" "\\1")
    list(JOIN functions "\n" functions)
    file(CONFIGURE OUTPUT quorumlock.def CONTENT "LIBRARY quorumlock.dll\nEXPORTS\n${functions}\n")
    target_sources(quorumlock_alone PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/quorumlock.def)
else()
    quorumlock_loadable(quorumlock_alone libquorumlock.so exports.map)
endif()
if(NOT APPLE)
    target_link_options(quorumlock_alone PRIVATE LINKER:--no-undefined)
endif()

if(QUORUMLOCK_NODE_HEADERS)
    enable_language(C)
    if(WIN32)
        add_library(quorumlock_node MODULE node/addon.c node/host_poll.c node/imports.c)
        target_compile_definitions(quorumlock_node PRIVATE BUILDING_NODE_EXTENSION)
    else()
        add_library(quorumlock_node MODULE node/addon.c node/host_poll.c)
        add_library(quorumlock_for_editors OBJECT EXCLUDE_FROM_ALL node/imports.c package/no_command.c)
        target_include_directories(quorumlock_for_editors PRIVATE ${PROJECT_SOURCE_DIR})
    endif()
    quorumlock_loadable(quorumlock_node libquorumlock.node node/exports.map)
    target_include_directories(quorumlock_node PRIVATE ${PROJECT_SOURCE_DIR})
    target_include_directories(quorumlock_node SYSTEM PRIVATE ${QUORUMLOCK_NODE_HEADERS})
    target_compile_definitions(quorumlock_node PRIVATE CONTAINS_LIBUV=$<BOOL:${contains_libuv}>)
    target_compile_options(quorumlock_node PRIVATE -Wall -Wextra $<$<BOOL:${QUORUMLOCK_WERROR}>:-Werror>)
    set_target_properties(quorumlock_node PROPERTIES C_STANDARD 23)
    if(APPLE)
        target_link_options(quorumlock_node PRIVATE LINKER:-undefined,dynamic_lookup)
    endif()
    add_dependencies(quorumlock_alone quorumlock_node)
endif()

include(java/jni.cmake)

if(TARGET quorumlock_cli_parts)
    add_executable(quorumlock_cli_alone $<TARGET_OBJECTS:quorumlock_cli_main> $<TARGET_OBJECTS:quorumlock_cli_parts>)
    quorumlock_target_options(quorumlock_cli_alone)
    quorumlock_contain(quorumlock_cli_alone quorumlock_cli_parts)
    set_target_properties(quorumlock_cli_alone PROPERTIES OUTPUT_NAME quorumlock)
elseif(APPLE OR WIN32)
    enable_language(C)
    add_executable(quorumlock_cli_alone package/no_command.c)
    set_target_properties(quorumlock_cli_alone PROPERTIES OUTPUT_NAME quorumlock RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
endif()
