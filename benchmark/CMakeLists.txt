# Comparisons with other engines, and the measurements behind the engine's own decisions.
add_subdirectory(ycsb)
add_subdirectory(experiments)
if(TARGET nokv::pd_client_grpc AND TARGET nokv::client_grpc)
  add_subdirectory(ageing)
  add_subdirectory(cluster)
endif()
