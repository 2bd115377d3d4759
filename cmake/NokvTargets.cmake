if(NOKV_TESTS)
  add_custom_target(fault_tests)  # See nokv_test().
endif()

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
endfunction()

# nokv_library_with_faults(NAME MODULES a b ... DEPS targets ...): the library nokv::NAME_with_faults. It has
# the code of the modules with their injected faults compiled in. DEPS are the other modules that they use.
# Each module is compiled in this way only once, for all such libraries.
function(nokv_library_with_faults name)
  cmake_parse_arguments(arg "" "" "MODULES;DEPS" ${ARGN})
  set(library nokv_${name}_with_faults)
  add_library(${library} STATIC EXCLUDE_FROM_ALL)
  add_library(nokv::${name}_with_faults ALIAS ${library})
  target_compile_definitions(${library} INTERFACE NOKV_INJECTED_FAULTS)
  target_link_libraries(${library} INTERFACE ${arg_DEPS})
  foreach(module IN LISTS arg_MODULES)
    set(objects nokv_${module}_objects_with_faults)
    if(NOT TARGET ${objects})
      get_target_property(sources nokv_${module} SOURCES)
      get_target_property(folder nokv_${module} SOURCE_DIR)
      get_target_property(dependencies nokv_${module} LINK_LIBRARIES)
      list(FILTER dependencies EXCLUDE REGEX "^::@")  # CMake's marks for other folders.
      list(TRANSFORM sources PREPEND ${folder}/)
      add_library(${objects} OBJECT EXCLUDE_FROM_ALL ${sources})
      target_link_libraries(${objects} PRIVATE ${dependencies})
      target_compile_definitions(${objects} PRIVATE NOKV_INJECTED_FAULTS)
      target_compile_options(${objects} PRIVATE -O1)  # Only tests run this code.
    endif()
    target_sources(${library} PRIVATE $<TARGET_OBJECTS:${objects}>)
  endforeach()
endfunction()

# Builds test code with little optimisation. It then compiles three times as fast as with -O2, and the code
# that it tests is still optimised.
function(nokv_compile_quickly target)
  target_compile_options(${target} PRIVATE $<$<NOT:$<CONFIG:Debug>>:-Og -Wno-maybe-uninitialized>)
endfunction()

# nokv_test(NAME SOURCES a_test.cc ... DEPS targets ... [LABELS unit] [SANITIZE address thread] [SLOW]): one
# Catch2 program and one ctest entry.
#
# SANITIZE names the sanitizers under which CI runs the test. With HEAVY_CASES, it leaves the cases with
# the tag [heavy] to asan-all and tsan-all.
#
# A test that depends on a library with faults has the label faults, and only the target fault_tests builds it.
function(nokv_test name)
  cmake_parse_arguments(arg "HEAVY_CASES;SLOW" "TIMEOUT" "SOURCES;DEPS;LABELS;SANITIZE" ${ARGN})
  if(NOT NOKV_TESTS)
    return()
  endif()
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE nokv_test_main ${arg_DEPS} nokv_build_flags)
  nokv_compile_quickly(${name})
  if(arg_DEPS MATCHES "_with_faults")
    set(arg_LABELS faults)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    add_dependencies(fault_tests ${name})
  elseif(NOT arg_LABELS)
    set(arg_LABELS unit)
  endif()
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 300)
  endif()
  if(CMAKE_CROSSCOMPILING OR NOKV_SANITIZER STREQUAL "thread")  # An emulator and TSan slow it down most.
    math(EXPR arg_TIMEOUT "${arg_TIMEOUT} * 10")
  elseif(NOKV_SANITIZE)
    math(EXPR arg_TIMEOUT "${arg_TIMEOUT} * 4")
  endif()
  if(NOT "${arg_SANITIZE}" MATCHES "^(address|thread|address;thread)?$")
    message(SEND_ERROR "${name}: SANITIZE takes address, thread, or both in this order")
  endif()
  set(cases)
  if(NOKV_SANITIZE)
    if(arg_HEAVY_CASES)
      set(cases "~[heavy]~[.]")
      add_test(NAME ${name}_heavy COMMAND ${name} "[heavy]")
      set_tests_properties(${name}_heavy PROPERTIES LABELS "${arg_LABELS}" TIMEOUT 7200)
    endif()
    if(NOKV_SANITIZER IN_LIST arg_SANITIZE)
      add_dependencies(sanitized_tests ${name})
      list(APPEND arg_LABELS sanitized)
    elseif(arg_LABELS STREQUAL "unit" OR (NOKV_SANITIZER STREQUAL "address" AND arg_LABELS MATCHES "sim|crash"))
      add_dependencies(on_demand_tests ${name})
    endif()
  endif()
  if(arg_SLOW AND NOT CMAKE_CROSSCOMPILING)  # Real clusters that run beside it need the CPU in time.
    add_test(NAME ${name} COMMAND nice -n 3 $<TARGET_FILE:${name}> ${cases})
    math(EXPR arg_TIMEOUT "${arg_TIMEOUT} * 2")  # It gets half of the usual share.
  else()
    add_test(NAME ${name} COMMAND ${name} ${cases})
  endif()
  set_tests_properties(${name} PROPERTIES LABELS "${arg_LABELS}" TIMEOUT ${arg_TIMEOUT})
  if(arg_SLOW)  # It starts early, or it would run alone in the end.
    set_tests_properties(${name} PROPERTIES COST 40)
  endif()
endfunction()

# nokv_binary(NAME SOURCES ... DEPS ...): a program for users, in build/<preset>/bin.
function(nokv_binary name)
  cmake_parse_arguments(arg "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE ${arg_DEPS} nokv_build_flags)
endfunction()
