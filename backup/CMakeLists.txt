# Backups, restores and imports: see README.md.
add_subdirectory(rows)
add_subdirectory(archive)
add_subdirectory(embedded)
add_subdirectory(import)
add_subdirectory(follow)
if(TARGET nokv::client)
  add_subdirectory(cluster)
endif()
