# Millions of states, and little code of the library: nothing for a sanitizer.
if(QUORUMLOCK_SANITIZE)
    return()
endif()
file(GLOB of_code CONFIGURE_DEPENDS loan_*.cpp mark_*.cpp queue_*.cpp)
quorumlock_tests(model TIMEOUT ${computing_seconds} SOURCES ${of_code})
quorumlock_unity(model_tests 0)

# No change of the library can fail these, so only tools/test --full builds and runs them.
file(GLOB of_rules CONFIGURE_DEPENDS *.cpp)
list(REMOVE_ITEM of_rules ${of_code})
quorumlock_program(rule_models SOURCES ${of_rules} LIBRARIES ${test_libraries} GTest::gmock_main)
set_target_properties(rule_models PROPERTIES EXCLUDE_FROM_ALL TRUE)
target_precompile_headers(rule_models PRIVATE <gmock/gmock.h> <gtest/gtest.h>)
