# Millions of states, and no code of the library: nothing for a sanitizer.
if(QUORUMLOCK_SANITIZE)
    return()
endif()
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
quorumlock_tests(model TIMEOUT 600 SOURCES ${sources})
target_precompile_headers(model_tests PRIVATE <gmock/gmock.h> <gtest/gtest.h>)
