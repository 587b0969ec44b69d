# A parent project that makes things hard: it has its own targets for the dependencies, and options
# that the library cannot be compiled with.
add_compile_options(-fno-rtti -Werror=switch-default)
add_library(no_exceptions INTERFACE)
target_compile_options(no_exceptions INTERFACE -fno-exceptions)
link_libraries(no_exceptions)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_CXX_STANDARD 17)
set(PKG_CONFIG_EXECUTABLE no-pkg-config CACHE FILEPATH "")
set(CMAKE_DISABLE_FIND_PACKAGE_nlohmann_json ON)

# The system's libraries, under the names that their own builds use.
function(wrap target library headers)
    find_library(path ${library} REQUIRED NO_CACHE)
    add_library(${target} INTERFACE)
    target_link_libraries(${target} INTERFACE ${path})
    file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/${headers})
    target_include_directories(${target} INTERFACE $<BUILD_INTERFACE:${CMAKE_BINARY_DIR}/${headers}>)
endfunction()
wrap(uv uv shared_uv)
wrap(uv_a uv static_uv)
wrap(hiredis hiredis own_hiredis)
add_library(nlohmann_json INTERFACE)
target_include_directories(nlohmann_json INTERFACE ${CMAKE_BINARY_DIR}/own_json)

# As in its source tree, hiredis's headers are not in a directory hiredis/. Another version's are.
find_path(hiredis_headers hiredis.h PATH_SUFFIXES hiredis REQUIRED)
file(COPY ${hiredis_headers}/ DESTINATION ${CMAKE_BINARY_DIR}/own_hiredis)
file(WRITE ${CMAKE_BINARY_DIR}/other_hiredis/hiredis/read.h "#error this is not the header of the parent's hiredis\n")
include_directories(${CMAKE_BINARY_DIR}/other_hiredis)
