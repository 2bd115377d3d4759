# What spans components: the lint test, the headers' check, the package as its users see it.
add_subdirectory(lint)
add_subdirectory(engine)
add_subdirectory(fuzz)
add_subdirectory(integration)
add_subdirectory(checker)
add_subdirectory(rpc)
add_subdirectory(simulation)

# The same tests at length: only `tests/run.sh long` runs them.
foreach(test IN ITEMS crash_test injected_faults_test metamorphic_test fault_test damage_test kill_test
    concurrency_test space_test raft_simulation_test raft_explorer_test
    transport_simulation_test cluster_simulation_test cluster_turnover_test transaction_checker_test
    service_simulation_test transaction_simulation_test)
  if(TARGET ${test})
    add_test(NAME ${test}_long COMMAND ${test})
    set_tests_properties(${test}_long PROPERTIES
      LABELS long TIMEOUT 10800 ENVIRONMENT NOKV_TEST_SCALE=long)
  endif()
endforeach()

# Every header compiles alone. Where the source file of its name includes it first, that is the proof, in
# builds that compile each source file alone (dev, tidy); for each other there is a source file here that
# includes nothing else, and includes it twice. `tests/run.sh headers` builds this target.
if(NOT NOKV_SANITIZE AND (NOKV_GRPC OR NOT NOKV_CLUSTER))
  set(header_folders engine lib raftstore percolator pd)
  if(NOKV_DAEMONS)
    list(APPEND header_folders gateway ops cmd)
  endif()
  set(header_sources)
  foreach(folder IN LISTS header_folders)
    file(GLOB_RECURSE headers CONFIGURE_DEPENDS
      RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/${folder}/*.h)
    if(NOT NOKV_CLUSTER)
      # These speak in the messages of the contracts.
      list(FILTER headers EXCLUDE REGEX "^(percolator/client|pd/(client|service|rpc))/")
      list(FILTER headers EXCLUDE REGEX "^(raftstore/(region|store|rpc)|gateway/cluster)/")
      list(FILTER headers EXCLUDE REGEX "^(cmd/serve|lib/(auth/access|net/grpc)|ops/[a-z]+/cluster)/")
    endif()
    foreach(header IN LISTS headers)
      string(REGEX REPLACE "h$" "cc" own ${PROJECT_SOURCE_DIR}/${header})
      if(EXISTS ${own})
        file(STRINGS ${own} first LIMIT_COUNT 1 REGEX "^#include")
        if(first STREQUAL "#include \"${header}\"")
          continue()
        endif()
      endif()
      set(source ${CMAKE_CURRENT_BINARY_DIR}/headers/${header}.cc)
      file(CONFIGURE OUTPUT ${source} CONTENT "#include \"${header}\"\n#include \"${header}\"\n")
      list(APPEND header_sources ${source})
    endforeach()
  endforeach()
  add_library(nokv_headers_compile OBJECT EXCLUDE_FROM_ALL ${header_sources})
  target_include_directories(nokv_headers_compile PRIVATE ${PROJECT_SOURCE_DIR})
  target_compile_options(nokv_headers_compile PRIVATE -O0 -g0)
  set_target_properties(nokv_headers_compile PROPERTIES UNITY_BUILD OFF)
  target_link_libraries(nokv_headers_compile PRIVATE nokv_build_flags
    absl::status absl::statusor absl::time fmt::fmt)
  if(NOKV_CLUSTER)
    target_link_libraries(nokv_headers_compile PRIVATE nokv::rpc)
  endif()
  if(TARGET Lua::static)
    target_link_libraries(nokv_headers_compile PRIVATE Lua::static)
  endif()
endif()

# Every library of the product, taken whole, links with what it declares and nothing else. That it is
# built is the test.
if(NOT NOKV_SANITIZE)
  get_property(libraries GLOBAL PROPERTY NOKV_LIBRARIES)
  foreach(library IN LISTS libraries)
    get_target_property(folder ${library} SOURCE_DIR)
    cmake_path(IS_PREFIX CMAKE_CURRENT_SOURCE_DIR ${folder} is_for_tests)
    if(is_for_tests)
      continue()
    endif()
    add_executable(${library}_links empty_main.cc)
    target_link_libraries(${library}_links PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,${library}>)
    set_target_properties(${library}_links PROPERTIES
      RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/links)
  endforeach()
endif()

add_test(NAME install_deps_test
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/integration/run install_deps_test
    ${PROJECT_SOURCE_DIR}/deploy/install_deps.sh)
set_tests_properties(install_deps_test PROPERTIES
  LABELS integration TIMEOUT 120 SKIP_RETURN_CODE 77)

# The package: installed to a scratch folder, a program outside this tree finds it, is built and run.
# A sanitized library would ask for a sanitized program.
if(TARGET nokv_db AND NOKV_INSTALL AND NOT NOKV_SANITIZE)
  add_test(NAME consumer_test
    COMMAND ${CMAKE_COMMAND}
      -DBUILD=${PROJECT_BINARY_DIR} -DSOURCE=${CMAKE_CURRENT_SOURCE_DIR}/consumer
      -DSCRATCH=${CMAKE_CURRENT_BINARY_DIR}/consumer -DREADME=${PROJECT_SOURCE_DIR}/README.md
      -DEXAMPLES=${PROJECT_SOURCE_DIR}/examples
      -DCOMPILER=${CMAKE_CXX_COMPILER} -DGENERATOR=${CMAKE_GENERATOR}
      -DHAS_CLIENT=$<TARGET_EXISTS:nokv_client_grpc>
      -P ${CMAKE_CURRENT_SOURCE_DIR}/consumer/check.cmake)
  set_tests_properties(consumer_test PROPERTIES
    LABELS integration TIMEOUT 600 FIXTURES_SETUP consumer)
endif()
