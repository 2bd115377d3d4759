# Simulates clusters in virtual time, on one thread. One seed decides everything that happens.
nokv_library(simulation
  SOURCES event_queue.cc network.cc
  DEPS nokv::transport nokv::base absl::time)

nokv_test(simulation_test
  SOURCES event_queue_test.cc network_test.cc
  DEPS nokv::simulation LABELS unit)

nokv_test(transport_simulation_test
  SOURCES transport_cluster.cc transport_simulation_test.cc
  DEPS nokv::simulation LABELS sim TIMEOUT 900)

if(NOKV_CLUSTER)
  add_subdirectory(cluster)
  add_subdirectory(pd)
  if(TARGET nokv_cluster_simulation)
    add_subdirectory(transactions)
    add_subdirectory(watch)
  endif()
endif()
