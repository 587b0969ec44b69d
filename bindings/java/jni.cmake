# The target quorumlock_jni: jni/PLATFORM/ gets the library of the jar, and its licenses. Without a JDK there is no such target.
# The headers of a JDK are the same for every 64-bit system, apart from JNIEXPORT, so they also serve a cross build.
find_program(QUORUMLOCK_JAVAC javac)
if(QUORUMLOCK_JAVAC)
    file(REAL_PATH ${QUORUMLOCK_JAVAC} javac)
    cmake_path(GET javac PARENT_PATH javac_directory)
endif()
find_path(QUORUMLOCK_JNI_HEADERS jni.h PATHS $ENV{JAVA_HOME}/include ${javac_directory}/../include
          NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH)
string(TOLOWER ${CMAKE_SYSTEM_NAME} system)
string(TOLOWER ${CMAKE_HOST_SYSTEM_NAME} host)
string(REPLACE windows win32 host ${host})
if(NOT EXISTS ${QUORUMLOCK_JNI_HEADERS}/${host}/jni_md.h)
    return()
endif()

# The names of NativeLibrary.platform().
string(REPLACE darwin macos platform ${system}-${CMAKE_SYSTEM_PROCESSOR})
string(REPLACE arm64 aarch64 platform ${platform})
string(REPLACE AMD64 x86_64 platform ${platform})
include(CheckCXXSymbolExists)
check_cxx_symbol_exists(__GLIBC__ features.h QUORUMLOCK_GLIBC)
if(system STREQUAL "linux" AND NOT QUORUMLOCK_GLIBC)
    string(APPEND platform -musl)
endif()

set(prefix lib)
if(WIN32)
    set(prefix "")
endif()

enable_language(C)
add_library(quorumlock_jni SHARED java/core/src/main/c/calls.c java/core/src/main/c/support.c)
quorumlock_loadable(quorumlock_jni ${prefix}quorumlock_jni${CMAKE_SHARED_LIBRARY_SUFFIX} java/core/src/main/c/exports.map)
target_include_directories(quorumlock_jni SYSTEM PRIVATE ${QUORUMLOCK_JNI_HEADERS} ${QUORUMLOCK_JNI_HEADERS}/${host})
target_include_directories(quorumlock_jni PRIVATE ${PROJECT_SOURCE_DIR})
if(WIN32 AND CMAKE_CROSSCOMPILING)
    target_compile_definitions(quorumlock_jni PRIVATE "JNIEXPORT=__declspec(dllexport)")
endif()
target_compile_options(quorumlock_jni PRIVATE
    $<$<COMPILE_LANGUAGE:C>:-Wall -Wextra -Wno-unused-parameter $<$<BOOL:${QUORUMLOCK_WERROR}>:-Werror>>)
if(NOT APPLE)
    target_link_options(quorumlock_jni PRIVATE LINKER:--no-undefined)
endif()
set_target_properties(quorumlock_jni PROPERTIES C_STANDARD 23 LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/jni/${platform}
                      RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/jni/${platform})
file(COPY ${licenses} DESTINATION ${CMAKE_CURRENT_BINARY_DIR}/jni/${platform})
