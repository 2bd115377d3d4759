# The interface to PD, and what its implementations share.
nokv_library(pd_client
  SOURCES timestamp_sharing.cc
  DEPS nokv::base nokv::proto)

nokv_test(pd_client_test SOURCES driver_clock_test.cc timestamp_sharing_test.cc
  DEPS nokv::pd_client)
