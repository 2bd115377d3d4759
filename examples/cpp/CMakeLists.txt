# Programs outside this tree that use an installed NoKV.
cmake_minimum_required(VERSION 3.25)
project(nokv_examples LANGUAGES CXX)

find_package(nokv 0.1 REQUIRED OPTIONAL_COMPONENTS client)

foreach(example IN ITEMS backups catalog counters sessions transfer)
  add_executable(${example} ${example}.cc)
  target_link_libraries(${example} PRIVATE nokv::engine)
endforeach()

if(nokv_client_FOUND)
  add_executable(watch watch.cc)
  target_link_libraries(watch PRIVATE nokv::client)
endif()
