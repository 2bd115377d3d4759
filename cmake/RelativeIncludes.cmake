# Part of cmake --install: lets the headers in HEADERS include each other by relative paths. A program's
# own folder called engine or percolator would otherwise take the place of ours.
cmake_path(ABSOLUTE_PATH HEADERS)
file(GLOB_RECURSE headers RELATIVE ${HEADERS} ${HEADERS}/*.h)
foreach(header IN LISTS headers)
  cmake_path(GET header PARENT_PATH folder)
  if(folder STREQUAL "")
    continue()
  endif()
  string(REGEX REPLACE "[^/]+" ".." to_top "${folder}")
  file(READ ${HEADERS}/${header} text)
  string(REGEX REPLACE "#include \"([^.])" "#include \"${to_top}/\\1" text "${text}")
  file(WRITE ${HEADERS}/${header} "${text}")
endforeach()
