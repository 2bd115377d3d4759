# A region: what PD, the stores and the topology file mean by it.
nokv_library(region SOURCES region.cc DEPS nokv::base)

if(NOKV_CLUSTER)
  nokv_library(region_proto SOURCES region_proto.cc DEPS nokv::region nokv::proto)

  nokv_test(region_test SOURCES region_test.cc DEPS nokv::region_proto)
endif()
