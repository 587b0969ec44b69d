file(GLOB_RECURSE cli_sources CONFIGURE_DEPENDS cli/*.cpp)
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)

# The pages of bench --html, and what draws their charts, become part of the program.
set(report ${CMAKE_CURRENT_SOURCE_DIR}/cli/report)
set(report_files ${report}/frame.html ${report}/run.html ${report}/comparison.html
    ${report}/uPlot.min.css ${report}/uPlot.iife.min.js ${report}/uPlot.LICENSE)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${report_files})
set(report_texts)
foreach(file IN LISTS report_files)
    file(READ ${file} text)
    string(APPEND report_texts "    R\"~~~(${text})~~~\",\n")
endforeach()
configure_file(cli/report/files.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/report_files.cpp @ONLY)
list(APPEND cli_sources ${CMAKE_CURRENT_BINARY_DIR}/report_files.cpp)

# All but main() is a library, so that unit tests can call it.
set(cli_main ${CMAKE_CURRENT_SOURCE_DIR}/cli/main.cpp)
# This file comes last in its unit, because variables of other files would shadow one of its names.
set(cli_bench ${CMAKE_CURRENT_SOURCE_DIR}/cli/bench/bench.cpp)
list(REMOVE_ITEM cli_sources ${cli_main} ${cli_bench})
list(APPEND cli_sources ${cli_bench})
add_library(quorumlock_cli_parts STATIC ${cli_sources})
quorumlock_target_options(quorumlock_cli_parts)
quorumlock_unity_by_directory(quorumlock_cli_parts locks+cluster+common+jobs+run)
# CLI11 is all inline code, which takes longer to compile than most directories. So its users are one unit.
foreach(source IN LISTS cli_sources)
    file(STRINGS ${source} uses REGEX "CLI::" LIMIT_COUNT 1)
    if(uses)
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP options)
    endif()
endforeach()
target_link_libraries(quorumlock_cli_parts PUBLIC quorumlock_internal CLI11::CLI11 nlohmann_json::nlohmann_json)
if(QUORUMLOCK_SANITIZE)  # There it only has to work.
    target_compile_options(quorumlock_cli_parts PRIVATE -O0)
elseif(QUORUMLOCK_UNITY)
    # Most of this code parses options and writes JSON. Only the speed of `bench` shows.
    target_compile_options(quorumlock_cli_parts PRIVATE "${quorumlock_lightly_optimised}")
    set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/quorumlock_cli_parts.dir/Unity/unity_bench_cxx.cxx
                                PROPERTIES COMPILE_OPTIONS $<$<CONFIG:RelWithDebInfo>:-O2>)
endif()

# The command of the Python package has this object too.
add_library(quorumlock_cli_main OBJECT ${cli_main})
quorumlock_target_options(quorumlock_cli_main)
target_link_libraries(quorumlock_cli_main PRIVATE quorumlock_cli_parts)

quorumlock_program(quorumlock_cli SOURCES $<TARGET_OBJECTS:quorumlock_cli_main> LIBRARIES quorumlock_cli_parts)
set_target_properties(quorumlock_cli PROPERTIES OUTPUT_NAME quorumlock)
find_program(QUORUMLOCK_PYTHON python3)
if(QUORUMLOCK_PYTHON AND NOT QUORUMLOCK_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
    add_custom_command(TARGET quorumlock_cli POST_BUILD VERBATIM
        COMMAND ${QUORUMLOCK_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/help_pages
                $<TARGET_FILE:quorumlock_cli> ${PROJECT_BINARY_DIR}/pages)
endif()
