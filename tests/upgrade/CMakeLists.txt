# Released programs keep working, and old and new clients share servers.
function(upgrade_test name script)
    add_test(NAME upgrade.${name}
             COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
    set_tests_properties(upgrade.${name} PROPERTIES LABELS upgrade TIMEOUT 900 SKIP_RETURN_CODE 77
                         ENVIRONMENT NEW_QUORUMLOCK=$<TARGET_FILE:quorumlock_cli>)
endfunction()

upgrade_test(names names.py)
upgrade_test(examples examples.py ${CMAKE_CXX_COMPILER} $<TARGET_FILE:quorumlock>)
foreach(old IN LISTS old_sonames)
    string(REPLACE . _ suffix ${old})
    upgrade_test(c_program_${suffix} c_program.py $<TARGET_FILE:quorumlock_c_${suffix}>)
endforeach()
upgrade_test(commands commands.py)
upgrade_test(contention old_version 3)
set_tests_properties(upgrade.examples upgrade.commands PROPERTIES PROCESSORS 2)
set_tests_properties(upgrade.contention PROPERTIES DEPENDS upgrade.commands)
if(TARGET quorumlock_alone)
    foreach(language IN ITEMS python node)
        upgrade_test(${language} packages.py ${language})
        # That test makes the package anew.
        set_tests_properties(upgrade.${language} PROPERTIES DEPENDS bindings.${language})
    endforeach()
endif()
