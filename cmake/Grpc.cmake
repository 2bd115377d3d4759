# Defines the target nokv::grpc if gRPC is installed. The build and the installed package both use this file.
#
# pkg-config needs seconds for each question about gRPC, and pkg_check_modules() asks more than a dozen. gRPC's
# own CMake package stops with an error unless its plugins for protoc are installed too.
function(nokv_find_grpc)
  # As pkg_check_modules() does, look below CMAKE_PREFIX_PATH too.
  string(REPLACE : ";" prefixes "$ENV{CMAKE_PREFIX_PATH}")
  set(folders $ENV{PKG_CONFIG_PATH})
  foreach(prefix IN LISTS CMAKE_PREFIX_PATH prefixes)
    foreach(folder IN ITEMS lib/${CMAKE_LIBRARY_ARCHITECTURE} lib64 lib share)
      list(APPEND folders ${prefix}/${folder}/pkgconfig)
    endforeach()
  endforeach()
  list(JOIN folders : folders)
  execute_process(
    COMMAND ${CMAKE_COMMAND} -E env PKG_CONFIG_PATH=${folders}
      ${PKG_CONFIG_EXECUTABLE} --cflags-only-I --libs-only-L --libs-only-l grpc++
    OUTPUT_VARIABLE flags RESULT_VARIABLE failure ERROR_QUIET)
  if(failure)
    return()
  endif()
  separate_arguments(flags UNIX_COMMAND "${flags}")
  add_library(nokv::grpc INTERFACE IMPORTED)
  foreach(flag IN LISTS flags)
    if(flag MATCHES "^-I(.+)")
      target_include_directories(nokv::grpc INTERFACE ${CMAKE_MATCH_1})
    else()
      target_link_libraries(nokv::grpc INTERFACE ${flag})
    endif()
  endforeach()
endfunction()

if(NOT TARGET nokv::grpc)
  nokv_find_grpc()
endif()
