# The packages for Python, Node.js and Go. The first test checks and builds them for the others.
set(packages ${CMAKE_CURRENT_BINARY_DIR}/packages)
set(run ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/../run)
add_test(NAME packages_build_test COMMAND ${run} packages ${packages})
set_tests_properties(packages_build_test PROPERTIES
  LABELS lint TIMEOUT 1200 FIXTURES_SETUP packages COST 100)

# The C++ blocks of the guide are one program.
set(guide ${PROJECT_SOURCE_DIR}/docs/develop/guide.md)
add_custom_command(OUTPUT guide.cc DEPENDS ${guide} VERBATIM
  COMMAND sed -n -e "/^```cpp/,/^```/{/^```/!w guide.cc" -e "}" ${guide})
add_executable(guide_in_cpp guide.cc)
target_include_directories(guide_in_cpp PRIVATE ${PROJECT_BINARY_DIR}/include)
target_link_libraries(guide_in_cpp PRIVATE nokv::client_grpc nokv_build_flags)

function(nokv_packages_test name script label)
  add_test(NAME ${name} COMMAND ${run} ${script} $<TARGET_FILE_DIR:nokv> ${packages} ${ARGN})
  set_tests_properties(${name} PROPERTIES
    LABELS ${label} TIMEOUT 1800 RESOURCE_LOCK cluster FIXTURES_REQUIRED packages)
endfunction()

foreach(test packages_scenario_test packages_faults_test packages_usage_test)
  nokv_packages_test(${test} ${test} integration)
endforeach()
nokv_packages_test(packages_guide_test packages_guide_test integration $<TARGET_FILE:guide_in_cpp>)
foreach(test packages_faults_test packages_usage_test)
  nokv_packages_test(${test}_long ${test} long)
endforeach()
nokv_packages_test(packages_guide_test_long packages_guide_test long $<TARGET_FILE:guide_in_cpp>)
set_tests_properties(packages_faults_test_long packages_usage_test_long packages_guide_test_long
  PROPERTIES ENVIRONMENT NOKV_TEST_SCALE=long)

add_test(NAME packages_benchmark_smoke
  COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/benchmark/cluster/client_packages.py
    --bin $<TARGET_FILE_DIR:nokv> --packages ${packages} --dir ${CMAKE_CURRENT_BINARY_DIR}
    --rounds 1 --seconds 0.1)
set_tests_properties(packages_benchmark_smoke PROPERTIES
  LABELS bench-smoke TIMEOUT 300 RESOURCE_LOCK cluster FIXTURES_REQUIRED packages)
