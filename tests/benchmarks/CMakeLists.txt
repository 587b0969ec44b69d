# That the commands of docs/internals/performance.md measure; what they measure is no test's business.
function(benchmark_runs name words script)
    add_test(NAME benchmarks.${name}
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run_benchmark.py ${words}
                     ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/benchmarks/${script}
                     --bin $<TARGET_FILE_DIR:quorumlock_floor> ${ARGN})
    set_tests_properties(benchmarks.${name} PROPERTIES LABELS benchmarks TIMEOUT 120 RUN_SERIAL ON)
endfunction()

add_test(NAME benchmarks.floor_leaves_no_lock
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/floor_leaves_no_lock.py
                 $<TARGET_FILE:quorumlock_floor>)
set_tests_properties(benchmarks.floor_leaves_no_lock PROPERTIES LABELS benchmarks TIMEOUT 60)
add_test(NAME benchmarks.delay_counts_round_trips
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/delay_counts_round_trips.py
                 $<TARGET_FILE:quorumlock_delay>)
set_tests_properties(benchmarks.delay_counts_round_trips PROPERTIES LABELS benchmarks TIMEOUT 60)
benchmark_runs(compare "one name,requests to each server,memory of a held lock" compare
               --rounds 1 --seconds 0.1)
benchmark_runs(compare_faults "healthy,frozen" compare --faults --seconds 0.5)
benchmark_runs(compare_builds "new names,×,longest" compare_builds stalled --rounds 1 --seconds 0.5
               --against $<TARGET_FILE_DIR:quorumlock_floor>)
benchmark_runs(memory "keys left" memory --rates 200 --seconds 1 --patience 0)
benchmark_runs(compare_tls "32 in flight" compare_tls --rounds 1 --seconds 0.1)
benchmark_runs(compare_queue "a majority and the client on one core,handoffs a second,p99.9 wait"
               compare_queue --rounds 1 --seconds 0.2)
