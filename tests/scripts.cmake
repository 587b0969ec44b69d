# The entries for script tests and long checks. CTest reads this file at each start, with `root` and `build` set.
cmake_policy(VERSION 4.4)

# These take minutes, so they start first.
set(long "^upgrade[.]|^checks[.]|test_(bindings|consumer|dotnet|failovers|histories|java|ordinary|procedures|site)")

# entry(NAME LABELS COMMAND...). An entry with the label ci or full runs only if `ctest -C` asks for that level.
function(entry name labels)
    add_test(${name} bash -c [[time "$@"]] - ${ARGN})  # tools/results.py reads that time.
    set_tests_properties(${name} PROPERTIES LABELS "${labels}" WORKING_DIRECTORY ${root} TIMEOUT 86400
                         ENVIRONMENT "TEST_BUILD=${build};TIMEFORMAT=CPU time: %0U s + %0S s")
    if(name MATCHES "${long}")
        set_tests_properties(${name} PROPERTIES COST 200)
    endif()
    if((ci IN_LIST labels AND NOT CTEST_CONFIGURATION_TYPE MATCHES "^(ci|full)$") OR
       (full IN_LIST labels AND NOT CTEST_CONFIGURATION_TYPE STREQUAL "full"))
        set_tests_properties(${name} PROPERTIES DISABLED ON)
    endif()
endfunction()

# `declared` is the file's pytestmark. tests/pytest.ini explains the marks.
function(pytest_entry name level file marks declared)
    string(REGEX MATCH "^[a-z]+" directory ${file})
    string(REPLACE conformance integration directory ${directory})  # That label is the suite itself.
    list(JOIN marks " and " marks)
    if(NOT marks)
        set(marks "full or not full")
    endif()
    set(labels scripts ${directory} ${level})
    if(NOT level AND declared MATCHES "mark[.]everyday")
        list(APPEND labels everyday)
    endif()
    if((level STREQUAL "full" AND declared MATCHES "mark[.]full_weekly") OR
       (NOT level STREQUAL "full" AND declared MATCHES "mark[.]weekly"))
        list(APPEND labels weekly)
    endif()
    if(file MATCHES "test_bindings")  # Each of its tests is a whole suite.
        set(parallel -n2)
    endif()
    entry(${name} "${labels}" ${root}/tools/pytest -q --color=no ${parallel} -m ${marks} tests/${file})
    set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 5)  # The file has no test at this level.
    if(name MATCHES "^install.*full$")  # They share build/packages and build/linking.
        set_tests_properties(${name} PROPERTIES DEPENDS checks.packages RESOURCE_LOCK packages)
    endif()
endfunction()

# A file has an entry for each mark that it mentions. Its last entry takes all tests that are left.
function(pytest_entries file)
    string(REGEX REPLACE "[.]py$" "" name ${file})
    string(REGEX REPLACE "/(.*/)?" . name ${name})  # Without the subject's directory, like the C++ tests.
    file(READ ${root}/tests/${file} text)
    string(REGEX MATCH "\npytestmark = [^\n]*(\n +[^\n]*)*" declared "${text}")
    set(left)
    foreach(level IN ITEMS full ci)
        if("${declared} " MATCHES "mark[.]${level}[^_]")
            pytest_entry(${name}.${level} ${level} ${file} "${left}" "${declared}")
            return()
        elseif(text MATCHES "mark[.]${level}[^_]")
            set(marks ${level} ${left})
            pytest_entry(${name}.${level} ${level} ${file} "${marks}" "${declared}")
            list(APPEND left "not ${level}")
        endif()
    endforeach()
    pytest_entry(${name} "" ${file} "${left}" "${declared}")
endfunction()

file(GLOB_RECURSE files RELATIVE ${root}/tests ${root}/tests/test_*.py)
list(FILTER files EXCLUDE REGEX "^install/cross/")  # See checks.other_systems.
foreach(file IN LISTS files)
    pytest_entries(${file})
endforeach()

# These only compute, so they give way to the tests with real servers.
function(check name level)
    entry(checks.${name} "checks;${level}" nice -n 10 ${ARGN})
endfunction()
set(jobs 2)
if(DEFINED ENV{JOBS})
    set(jobs $ENV{JOBS})
endif()
check(lint ci tools/lint)
# It starts after the long tests, which keep the cores busy. The later tests mostly wait.
set_tests_properties(checks.lint PROPERTIES COST 100)
check(newest full tools/newest)
check(mutants full tools/mutants --jobs ${jobs})
check(fuzzing full tools/fuzz --seconds 60 --jobs ${jobs})
check(fresh_seeds full ${build}/bin/quorumlock_sim --fresh --seeds 100000)
check(larger_models full ${build}/bin/model_tests --gtest_filter=Full*)
check(rule_models full ${build}/bin/rule_models)
check(packages full tools/package --all)
check(other_systems full tests/install/cross/run build/packages)
set_tests_properties(checks.other_systems PROPERTIES DEPENDS checks.packages RESOURCE_LOCK packages)

entry(integration.long_runs "integration;full" ${build}/bin/integration_tests --gtest_filter=Full*)
entry(integration.table_of_faults "integration;full" ${build}/bin/quorumlock_faults)
