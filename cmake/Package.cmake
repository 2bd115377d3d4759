# <nokv/db.h> and <nokv/client.h>, also for a project that builds this one with add_subdirectory().
set(short_headers ${PROJECT_BINARY_DIR}/include)
function(nokv_short_header target name header)
  file(CONFIGURE OUTPUT ${short_headers}/nokv/${name} CONTENT "#pragma once\n\n#include \"${header}\"\n")
  if(TARGET ${target} AND NOT PROJECT_IS_TOP_LEVEL)
    target_include_directories(${target} INTERFACE $<BUILD_INTERFACE:${short_headers}>)
  endif()
endfunction()
nokv_short_header(nokv_engine db.h engine/db.h)
nokv_short_header(nokv_client_grpc client.h percolator/client/grpc/connection.h)

# cmake --install: the package for find_package(nokv), with the engine and, if it is built, the client of
# a cluster. Programs install themselves.
if(NOT NOKV_INSTALL OR NOT TARGET nokv_engine)
  return()
endif()

include(CMakePackageConfigHelpers)
include(GNUInstallDirs)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME dev)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/nokv)

# The modules behind nokv::engine are installed because it needs them.
set(engine_targets nokv_engine)
foreach(module IN ITEMS base vfs table log groups lsm db)
  if(TARGET nokv_${module})
    list(APPEND engine_targets nokv_${module})
  endif()
endforeach()
install(TARGETS ${engine_targets} EXPORT nokvTargets
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(EXPORT nokvTargets NAMESPACE nokv:: DESTINATION ${package_dir})

# The public face, and the interfaces that a program may fill itself: files, clock, executor. Nothing that
# these headers include may be missing here; the consumer test compiles them all.
file(GLOB public_headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/engine/*.h)
list(REMOVE_ITEM public_headers ${PROJECT_SOURCE_DIR}/engine/c.h)
install(FILES ${public_headers} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/nokv/engine)
set(interface_headers call_results.h check.h clock.h executor.h mutex.h random.h status.h)
list(TRANSFORM interface_headers PREPEND ${PROJECT_SOURCE_DIR}/engine/base/)
install(FILES ${interface_headers} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/nokv/engine/base)
install(FILES ${PROJECT_SOURCE_DIR}/engine/vfs/file_system.h
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/nokv/engine/vfs)

# The interface for C: <nokv/c.h> and libnokv.so, which pkg-config finds.
install(TARGETS nokv_c LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(FILES ${PROJECT_SOURCE_DIR}/engine/c.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/nokv)
set(PC_TO_INCLUDE ${CMAKE_INSTALL_INCLUDEDIR})
cmake_path(RELATIVE_PATH PC_TO_INCLUDE BASE_DIRECTORY ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
configure_file(${CMAKE_CURRENT_LIST_DIR}/nokv.pc.in ${PROJECT_BINARY_DIR}/nokv.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/nokv.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

# nokv_install_cpp(NAME HEADER LIBS ...): <nokv/HEADER>, and nokv-NAME for pkg-config.
function(nokv_install_cpp name header)
  cmake_parse_arguments(PC "" "DESCRIPTION;REQUIRES" "LIBS" ${ARGN})
  list(REMOVE_ITEM PC_LIBS nokv_engine)
  list(JOIN PC_LIBS ",-l" PC_LIBS)
  configure_file(${CMAKE_CURRENT_LIST_DIR}/nokv-cpp.pc.in ${PROJECT_BINARY_DIR}/nokv-${name}.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/nokv-${name}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
  install(FILES ${short_headers}/nokv/${header} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/nokv)
endfunction()
nokv_install_cpp(engine db.h DESCRIPTION "embedded in a C++ program" REQUIRES liblz4 LIBS ${engine_targets})

# The client, in an export of its own: a program that only embeds the engine needs no Protobuf and gRPC.
# nokv::client is the library that can connect.
if(TARGET nokv_client_grpc)
  set(client_targets nokv_client nokv_client_grpc nokv_mvcc nokv_net nokv_pd_client
    nokv_pd_client_grpc nokv_proto nokv_rpc nokv_sign_in nokv_socket nokv_tls nokv_users)
  set_target_properties(nokv_client PROPERTIES EXPORT_NAME client_core)
  set_target_properties(nokv_client_grpc PROPERTIES EXPORT_NAME client)
  set_target_properties(nokv_proto PROPERTIES EXPORT_NAME proto)
  set_target_properties(nokv_rpc PROPERTIES EXPORT_NAME rpc)
  install(TARGETS ${client_targets} EXPORT nokvClientTargets
    ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
  install(EXPORT nokvClientTargets NAMESPACE nokv:: DESTINATION ${package_dir})
  install(FILES ${CMAKE_CURRENT_LIST_DIR}/Grpc.cmake DESTINATION ${package_dir})
  nokv_install_cpp(client client.h DESCRIPTION "the C++ client of a cluster"
    REQUIRES "grpc++ protobuf openssl" LIBS ${client_targets} nokv_base nokv_vfs grpc++_reflection)
  foreach(header IN ITEMS percolator/client/blocking_client.h percolator/client/cause.h
      percolator/client/client.h percolator/client/commit.h percolator/client/transaction.h
      percolator/client/grpc/connection.h percolator/mvcc/key_codec.h percolator/mvcc/skipped_keys.h
      percolator/mvcc/timestamp.h percolator/client/database.h percolator/client/watch/mirror.h
      percolator/client/watch/watch.h)
    cmake_path(GET header PARENT_PATH folder)
    install(FILES ${PROJECT_SOURCE_DIR}/${header}
      DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/nokv/${folder})
  endforeach()
  # For clients in other languages: protoc -I share/nokv proto/kv.proto
  file(GLOB contracts CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/proto/*.proto)
  install(FILES ${contracts} DESTINATION ${CMAKE_INSTALL_DATADIR}/nokv/proto)
endif()

install(CODE "set(HEADERS \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_INCLUDEDIR}/nokv\")")
install(SCRIPT ${CMAKE_CURRENT_LIST_DIR}/RelativeIncludes.cmake)

configure_package_config_file(${CMAKE_CURRENT_LIST_DIR}/nokvConfig.cmake.in
  ${PROJECT_BINARY_DIR}/nokvConfig.cmake INSTALL_DESTINATION ${package_dir})
# Below 1.0 each minor version may change the interface.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/nokvConfigVersion.cmake
  COMPATIBILITY SameMinorVersion)
install(FILES ${PROJECT_BINARY_DIR}/nokvConfig.cmake ${PROJECT_BINARY_DIR}/nokvConfigVersion.cmake
  DESTINATION ${package_dir})
