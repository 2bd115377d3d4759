# Installs the build tree BUILD into SCRATCH and builds the examples of SOURCE with what was installed:
# one that embeds the engine, which is run twice (a new database, and one that is there), and a client of
# a cluster, which tests/integration/cluster/client_example_test.py runs. Their sources must be those in the
# documents. The programs in SOURCE/names only have to compile. Those in EXAMPLES are built and run. Stops
# with an error at the first thing that is wrong.

function(run)
  execute_process(COMMAND ${ARGV} OUTPUT_VARIABLE output ERROR_VARIABLE output RESULT_VARIABLE result)
  if(NOT result EQUAL 0)
    message(FATAL_ERROR "${ARGV} answered ${result}:\n${output}")
  endif()
  set(output "${output}" PARENT_SCOPE)
endfunction()

# check_page(PAGE FOLDER LINE...): the page has the example's source, and both have the lines.
function(check_page page folder)
  file(READ ${page} text)
  file(READ ${folder}/main.cc example)
  string(FIND "${text}" "```cpp\n${example}```" position)
  if(position EQUAL -1)
    message(FATAL_ERROR "No C++ example in ${page} is the source of ${folder}/main.cc")
  endif()
  file(READ ${folder}/CMakeLists.txt project)
  foreach(line IN LISTS ARGN)
    string(FIND "${text}" "${line}" in_page)
    string(FIND "${project}" "${line}" in_project)
    if(in_page EQUAL -1 OR in_project EQUAL -1)
      message(FATAL_ERROR "'${line}' is not in both ${page} and ${folder}/CMakeLists.txt")
    endif()
  endforeach()
endfunction()

# build(FOLDER NAME): with the generator that is known to be here; CMake's own choice, make, need not be.
function(build folder name)
  run(${CMAKE_COMMAND} -G ${GENERATOR} -S ${folder} -B ${SCRATCH}/${name}
    -DCMAKE_PREFIX_PATH=${SCRATCH}/prefix -DCMAKE_CXX_COMPILER=${COMPILER})
  run(${CMAKE_COMMAND} --build ${SCRATCH}/${name})
endfunction()

cmake_path(GET README PARENT_PATH root)
check_page(${root}/docs/develop/embedded.md ${SOURCE} "find_package(nokv" "nokv::engine")
check_page(${EXAMPLES}/README.md ${SOURCE}/client "COMPONENTS client" "nokv::client")

file(REMOVE_RECURSE ${SCRATCH})
run(${CMAKE_COMMAND} --install ${BUILD} --prefix ${SCRATCH}/prefix)

# Every installed header finds what it includes.
file(GLOB_RECURSE headers RELATIVE ${SCRATCH}/prefix/include/nokv ${SCRATCH}/prefix/include/*.h)
list(TRANSFORM headers REPLACE "(.+)" "#include <\\1>\n" OUTPUT_VARIABLE includes)
list(JOIN includes "" includes)
file(WRITE ${SCRATCH}/headers.cc "${includes}")
run(${COMPILER} -std=c++20 -fsyntax-only -I${SCRATCH}/prefix/include/nokv ${SCRATCH}/headers.cc)

# They also work in programs with macros, and with folders of headers, of the same names.
foreach(header IN LISTS headers)
  file(WRITE ${SCRATCH}/own/${header} "#error NoKV includes the ${header} of the program\n")
  file(STRINGS ${SCRATCH}/prefix/include/nokv/${header} macros REGEX "^ *# *define ")
  list(FILTER macros EXCLUDE REGEX "define (NOKV_|RETURN_IF_ERROR|ASSIGN_OR_RETURN)")
  if(macros)
    message(FATAL_ERROR "${header} defines macros without the prefix NOKV_: ${macros}")
  endif()
endforeach()
string(REPLACE "#include <" "#include <nokv/" includes "${includes}")
file(WRITE ${SCRATCH}/own/all_headers.h "${includes}")
file(GLOB programs ${SOURCE}/names/*.cc)
foreach(program IN LISTS programs)
  run(${COMPILER} -std=c++20 -Wall -Wextra -Werror -fsyntax-only
    -I${SCRATCH}/own -I${SCRATCH}/prefix/include ${program})
endforeach()

build(${SOURCE} build)
foreach(attempt IN ITEMS "a new database" "one that is there")
  run(${CMAKE_COMMAND} -E chdir ${SCRATCH} ${SCRATCH}/build/consumer)
  if(NOT output STREQUAL "value=world\n")
    message(FATAL_ERROR "With ${attempt} the example printed:\n${output}")
  endif()
endforeach()

# expect_output(PROGRAM TEXT): runs the program in a directory of its own.
function(expect_output program text)
  cmake_path(GET program FILENAME name)
  file(MAKE_DIRECTORY ${SCRATCH}/run-${name})
  run(${CMAKE_COMMAND} -E chdir ${SCRATCH}/run-${name} ${program})
  if(NOT output STREQUAL text)
    message(FATAL_ERROR "${name} printed:\n${output}instead of:\n${text}")
  endif()
endfunction()

build(${EXAMPLES}/cpp cpp)
expect_output(${SCRATCH}/cpp/sessions "session:ann:1=phone\nsession:ann:2=laptop\n")
expect_output(${SCRATCH}/cpp/transfer "ann=70 bob=30\nbob has too little money\n")
expect_output(${SCRATCH}/cpp/catalog "small\nproduct:12345 was read 3 times\n")
expect_output(${SCRATCH}/cpp/counters "visits=4000\n")
expect_output(${SCRATCH}/cpp/backups "now: second version\nrestored: first version\n")

# A program in C needs only a C compiler and what pkg-config says.
file(GLOB_RECURSE pc ${SCRATCH}/prefix/nokv.pc)
cmake_path(GET pc PARENT_PATH pc)
set(ENV{PKG_CONFIG_PATH} ${pc})
run(pkg-config --cflags --libs nokv)
separate_arguments(flags UNIX_COMMAND "${output}")
run(cc -std=c99 -Wall -Wextra -pedantic -Werror ${EXAMPLES}/c/inventory.c ${flags}
  -o ${SCRATCH}/inventory)
set(ENV{LD_LIBRARY_PATH} ${pc}/..)
expect_output(${SCRATCH}/inventory "took 2 apples\nstock:apples=0\nstock:pears=7\n")

# pkg-config also has all that C++ programs need.
function(build_with_pkg_config package source)
  run(pkg-config --cflags --libs ${package})
  separate_arguments(flags UNIX_COMMAND "${output}")
  run(${COMPILER} -std=c++20 ${source} ${flags} -o ${SCRATCH}/${package})
endfunction()

build_with_pkg_config(nokv-engine ${SOURCE}/main.cc)
expect_output(${SCRATCH}/nokv-engine "value=world\n")

if(HAS_CLIENT)
  build(${SOURCE}/client client)
  build_with_pkg_config(nokv-client ${SOURCE}/client/main.cc)
endif()
