# cpack -G DEB: `nokv` has the programs and their systemd services, `libnokv-dev` what a C++ program needs.
# Both come from a build with the preset `cluster`. tests/package.sh installs and uses them.
if(NOT NOKV_INSTALL)
  return()
endif()

set(debian ${PROJECT_SOURCE_DIR}/deploy/debian)
set(package_files ${PROJECT_BINARY_DIR}/debian)
set(conffiles)

# A package installs below /usr. These rules hold for packages only: cmake --install leaves them out.
function(install_config file)
  install(FILES ${file} DESTINATION ../etc/nokv COMPONENT programs EXCLUDE_FROM_ALL
    PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ ${ARGN})
  cmake_path(GET file FILENAME name)
  set(conffiles "${conffiles}/etc/nokv/${name}\n" PARENT_SCOPE)
endfunction()

# add_service(NAME DESCRIPTION COMMAND OPTIONS AFTER): OPTIONS names the file with the options.
function(add_service name description command options after)
  set(UNIT_DESCRIPTION ${description})
  set(UNIT_COMMAND ${command})
  set(UNIT_OPTIONS ${options})
  set(UNIT_AFTER ${after})
  set(UNIT_MORE_OPTIONS)
  if(name MATCHES "@$")
    set(UNIT_MORE_OPTIONS "EnvironmentFile=-/etc/nokv/${options}-%i.env\n")
  endif()
  configure_file(${debian}/daemon.service.in ${package_files}/${name}.service @ONLY)
  install(FILES ${package_files}/${name}.service DESTINATION lib/systemd/system
    COMPONENT programs EXCLUDE_FROM_ALL)
endfunction()

add_service(nokv-redis "NoKV for Redis clients" "/usr/bin/nokv-redis" nokv-redis "nokv-pd.service")
set(of_cluster "--config /etc/nokv/topology.json --workdir /var/lib/nokv")
add_service(nokv-pd "Placement driver of a NoKV cluster" "/usr/bin/nokv pd ${of_cluster}/pd" nokv-pd "")
add_service(nokv-serve@ "Store %i of a NoKV cluster"
  "/usr/bin/nokv serve ${of_cluster}/store-%i --store-id %i" nokv-serve "nokv-pd.service")
add_service(nokv-backup "Continuous backup of a NoKV cluster"
  "/usr/bin/nokv backup follow --config /etc/nokv/topology.json" nokv-backup "nokv-pd.service")
foreach(options IN ITEMS nokv-backup nokv-redis nokv-pd nokv-serve nokv-serve-2 nokv-serve-3 tls)
  install_config(${debian}/${options}.env)
endforeach()

# The topology of the quick start, with the directories and the schema of the package.
file(READ ${PROJECT_SOURCE_DIR}/deploy/raft_config.example.json topology)
string(REPLACE "./artifacts/cluster" "/var/lib/nokv" topology "${topology}")
string(REPLACE "./raft_config" "/usr/share/nokv/raft_config" topology "${topology}")
file(WRITE ${package_files}/topology.json "${topology}")
install_config(${package_files}/topology.json WORLD_READ)
install(FILES ${PROJECT_SOURCE_DIR}/deploy/raft_config.schema.json DESTINATION share/nokv
  COMPONENT programs EXCLUDE_FROM_ALL)
foreach(program IN ITEMS nokv nokv-config nokv-redis)
  install(FILES ${PROJECT_SOURCE_DIR}/deploy/completion.bash RENAME ${program}
    DESTINATION share/bash-completion/completions COMPONENT programs EXCLUDE_FROM_ALL)
endforeach()
install(FILES ${debian}/README.md DESTINATION share/doc/nokv RENAME README.Debian
  COMPONENT programs EXCLUDE_FROM_ALL)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/nokv RENAME copyright
  COMPONENT programs EXCLUDE_FROM_ALL)
# nokv-redis contains Lua.
install(FILES /usr/share/doc/liblua5.1-0-dev/copyright DESTINATION share/doc/nokv RENAME copyright.lua
  COMPONENT programs EXCLUDE_FROM_ALL)
# nokv and nokv-redis contain Chart.js.
install(FILES /usr/share/doc/libjs-chart.js/copyright DESTINATION share/doc/nokv
  RENAME copyright.chart.js COMPONENT programs EXCLUDE_FROM_ALL)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/libnokv-dev RENAME copyright
  COMPONENT dev EXCLUDE_FROM_ALL)
file(WRITE ${package_files}/conffiles "${conffiles}")

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "The authors of NoKV")
set(CPACK_COMPONENTS_ALL programs dev)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

# Whatever the umask of who builds them.
set(CPACK_PRE_BUILD_SCRIPTS ${PROJECT_SOURCE_DIR}/cmake/PackageModes.cmake)

set(CPACK_DEBIAN_PROGRAMS_PACKAGE_NAME nokv)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SECTION database)
set(CPACK_COMPONENT_PROGRAMS_DESCRIPTION
  "Serves Redis clients, from a database of its own or from a replicated cluster.
This package has the daemons and the tools.")
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SHLIBDEPS ON)
# Without --tls-ca, `nokv import` trusts the system's CAs.
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_DEPENDS ca-certificates)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_CONTROL_EXTRA
  ${debian}/postinst ${debian}/prerm ${debian}/postrm ${package_files}/conffiles)

set(CPACK_DEBIAN_DEV_PACKAGE_NAME libnokv-dev)
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
set(CPACK_COMPONENT_DEV_DESCRIPTION
  "This package is for C++ programs: the embedded engine and the client of a
cluster, as static libraries with headers and CMake's package.")
# What nokvConfig.cmake looks for. The client also needs gRPC.
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS
  "libabsl-dev, libfmt-dev, liblz4-dev, libxxhash-dev, pkg-config")
set(CPACK_DEBIAN_DEV_PACKAGE_RECOMMENDS
  "libgrpc++-dev, libprotobuf-dev, libssl-dev, protobuf-compiler")
include(CPack)
