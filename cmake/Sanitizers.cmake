# Builds with sanitizers. tests/README.md describes them.
if(NOT NOKV_SANITIZE)
  return()
endif()
string(REGEX MATCH "^[a-z]+" NOKV_SANITIZER ${NOKV_SANITIZE})  # As in the SANITIZE marks of tests.

target_compile_options(nokv_build_flags INTERFACE
  -fsanitize=${NOKV_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all
  -Wno-maybe-uninitialized  # The inserted code confuses it, in standard headers too.
  $<$<CXX_COMPILER_ID:GNU>:-fno-inline-functions-called-once>)  # It compiles faster.
# These checks are slow to compile, so only asan-all has them. ASan reports accesses through null anyway.
if(NOT DEFINED ENV{NOKV_ALL_CHECKS})
  target_compile_options(nokv_build_flags INTERFACE -fno-sanitize=null,vptr)
endif()
target_link_options(nokv_build_flags INTERFACE -fsanitize=${NOKV_SANITIZE})

if(NOKV_SANITIZER STREQUAL "thread" AND TARGET nokv::grpc)
  add_library(nokv_grpc_tsan OBJECT tests/support/grpc_tsan.cc)
  target_link_libraries(nokv::grpc INTERFACE nokv_grpc_tsan $<TARGET_OBJECTS:nokv_grpc_tsan>)
endif()

add_custom_target(sanitized_tests)  # The tests with a mark for this sanitizer.
add_custom_target(on_demand_tests)  # The others of asan-all or tsan-all.

# Fails if a marked test is not part of this build. Reads the build files as text, because CMake never
# sees a test in a folder or a branch that the options leave out.
function(nokv_check_sanitize_marks)
  file(GLOB top_files */CMakeLists.txt)
  file(GLOB_RECURSE files ${top_files})
  get_target_property(built sanitized_tests MANUALLY_ADDED_DEPENDENCIES)
  foreach(file IN LISTS files)
    file(READ ${file} text)
    string(REGEX MATCHALL "nokv_test\\([^)]*SANITIZE[a-z \n]*${NOKV_SANITIZER}" calls "${text}")
    foreach(call IN LISTS calls)
      string(REGEX MATCH "\\(([^ \n]+)" ignored "${call}")
      if(NOT CMAKE_MATCH_1 IN_LIST built)
        message(SEND_ERROR "${file}: ${CMAKE_MATCH_1} has the mark SANITIZE ${NOKV_SANITIZER}, but this "
          "build leaves it out. Turn its option on in CMakePresets.json, or remove the mark.")
      endif()
    endforeach()
  endforeach()
endfunction()
if(NOKV_CHECK_SANITIZE_MARKS)
  cmake_language(DEFER CALL nokv_check_sanitize_marks)
endif()
