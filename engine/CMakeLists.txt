add_subdirectory(base)
add_subdirectory(vfs)
add_subdirectory(table)
add_subdirectory(log)
add_subdirectory(groups)
add_subdirectory(lsm)
add_subdirectory(db)

# The name that users of the engine link.
if(TARGET nokv_db)
  add_library(nokv_engine INTERFACE)
  add_library(nokv::engine ALIAS nokv_engine)
  target_link_libraries(nokv_engine INTERFACE nokv_db)
  set_target_properties(nokv_engine PROPERTIES EXPORT_NAME engine)

  # The interface for C: libnokv.so. Its SOVERSION changes when programs must be compiled again.
  add_library(nokv_c SHARED c.cc)
  target_link_libraries(nokv_c PRIVATE nokv_db nokv_build_flags)
  target_include_directories(nokv_c INTERFACE ${PROJECT_SOURCE_DIR})
  set(exports ${CMAKE_CURRENT_SOURCE_DIR}/c.map)
  target_link_options(nokv_c PRIVATE -Wl,--version-script=${exports})
  set_target_properties(nokv_c PROPERTIES
    OUTPUT_NAME nokv VERSION ${PROJECT_VERSION} SOVERSION 0 LINK_DEPENDS ${exports})
endif()
