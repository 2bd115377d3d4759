# A sanitized build is there for its tests: without a target it builds the tests that it runs, and what
# they need.
function(nokv_build_on_demand target)
  if(NOKV_SANITIZE)
    set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# nokv_library(NAME SOURCES a.cc ... DEPS targets ...): one module, its sources and what it may use.
# The target is nokv_NAME, known to others as nokv::NAME.
function(nokv_library name)
  cmake_parse_arguments(arg "" "" "SOURCES;DEPS;PRIVATE_DEPS" ${ARGN})
  add_library(nokv_${name} STATIC ${arg_SOURCES})
  add_library(nokv::${name} ALIAS nokv_${name})
  target_include_directories(nokv_${name} PUBLIC
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>
    $<INSTALL_INTERFACE:include/nokv> $<INSTALL_INTERFACE:include>)
  target_compile_features(nokv_${name} PUBLIC cxx_std_20)
  target_link_libraries(nokv_${name} PUBLIC ${arg_DEPS}
    PRIVATE $<BUILD_INTERFACE:nokv_build_flags> ${arg_PRIVATE_DEPS})
  set_target_properties(nokv_${name} PROPERTIES EXPORT_NAME ${name})
  set_property(GLOBAL APPEND PROPERTY NOKV_LIBRARIES nokv_${name})
  nokv_build_on_demand(nokv_${name})
endfunction()

# nokv_test(NAME SOURCES a_test.cc ... DEPS targets ... [LABELS unit] [ON_DEMAND] [SLOW] [THREADS]): one Catch2
# program and one ctest entry.
#
# Sanitized builds leave out the tests with ON_DEMAND, to save time. The thread sanitizer finds nothing in
# tests with one thread. Its build therefore has only unit tests, and where NOKV_THREADS_ARE_MARKED is set,
# only those with THREADS. What a build leaves out has the label on-demand there, and the target
# on_demand_tests builds it.
function(nokv_test name)
  cmake_parse_arguments(arg "ON_DEMAND;SLOW;THREADS" "TIMEOUT" "SOURCES;DEPS;LABELS" ${ARGN})
  if(NOT NOKV_TESTS)
    return()
  endif()
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE nokv_test_main ${arg_DEPS} nokv_build_flags)
  if(NOT arg_LABELS)
    set(arg_LABELS unit)
  endif()
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 300)
  endif()
  if((NOKV_SANITIZE AND arg_ON_DEMAND) OR (NOKV_SANITIZE STREQUAL "thread" AND
      (NOT arg_LABELS STREQUAL "unit" OR (NOKV_THREADS_ARE_MARKED AND NOT arg_THREADS))))
    set(arg_LABELS on-demand)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    if(NOT TARGET on_demand_tests)
      add_custom_target(on_demand_tests)
    endif()
    add_dependencies(on_demand_tests ${name})
  endif()
  add_test(NAME ${name} COMMAND ${name} --use-colour no)
  set_tests_properties(${name} PROPERTIES LABELS "${arg_LABELS}" TIMEOUT ${arg_TIMEOUT})
  # SLOW tests take minutes under sanitizers. They start first, or they would run alone in the end.
  # Without sanitizers, the tests of real clusters must start first.
  if(arg_SLOW AND NOKV_SANITIZE)
    set_tests_properties(${name} PROPERTIES COST 100)
  endif()
  if("integration" IN_LIST arg_LABELS)
    nokv_build_on_demand(${name})
  endif()
endfunction()

# nokv_binary(NAME SOURCES ... DEPS ...): a program for users, in build/<preset>/bin.
function(nokv_binary name)
  cmake_parse_arguments(arg "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE ${arg_DEPS} nokv_build_flags)
  nokv_build_on_demand(${name})
endfunction()
