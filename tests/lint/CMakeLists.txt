nokv_test(lint_test
  SOURCES lint.cc lint_test.cc test_names.cc tree_shape.cc
  DEPS fmt::fmt
  LABELS lint)
target_compile_definitions(lint_test PRIVATE NOKV_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

foreach(test format_test python_test shell_test syntax_test)
  add_test(NAME ${test} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${test}.sh)
  set_tests_properties(${test} PROPERTIES LABELS lint SKIP_RETURN_CODE 77)
endforeach()

find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME tidy_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy_test.py)
set_tests_properties(tidy_test PROPERTIES LABELS lint SKIP_RETURN_CODE 77)
foreach(test links_test skips_test)
  add_test(NAME ${test} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${test}.py)
  set_tests_properties(${test} PROPERTIES LABELS lint)
endforeach()

add_test(NAME web_test
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/web_test.py ${CMAKE_CURRENT_BINARY_DIR}/web_checks)
set_tests_properties(web_test PROPERTIES LABELS lint SKIP_RETURN_CODE 77)
