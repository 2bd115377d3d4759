# Catch2's main, compiled once for every test program, and what several of them need.
add_library(nokv_test_main STATIC child.cc main.cc)
set_target_properties(nokv_test_main PROPERTIES UNITY_BUILD OFF)  # main.cc asks Catch2 for its body.
target_link_libraries(nokv_test_main PUBLIC Catch2::Catch2 PRIVATE fmt::fmt nokv_build_flags)
target_include_directories(nokv_test_main PUBLIC ${PROJECT_SOURCE_DIR})
if(Catch2_VERSION VERSION_GREATER_EQUAL 3)
  target_include_directories(nokv_test_main PUBLIC version3)
endif()

# nokv_skippable_test(PROGRAM FEATURE...): for each feature, a ctest entry PROGRAM_FEATURE that runs the
# cases with the tag [needs-FEATURE]. It is reported as skipped if the system lacks the feature (skip.h).
# Call it after nokv_test(PROGRAM ...), whose labels and time limit it takes.
function(nokv_skippable_test program)
  get_test_property(${program} LABELS labels)
  get_test_property(${program} TIMEOUT timeout)
  if(Catch2_VERSION VERSION_LESS 3)
    set(no_tests_fail --warn NoTests)  # The default from version 3 on.
  endif()
  foreach(feature IN LISTS ARGN)
    add_test(NAME ${program}_${feature}
      COMMAND ${program} ${no_tests_fail} --skip-code 77 "[needs-${feature}]")
    set_tests_properties(${program}_${feature} PROPERTIES
      LABELS "${labels}" TIMEOUT ${timeout} SKIP_RETURN_CODE 77)
  endforeach()
endfunction()
