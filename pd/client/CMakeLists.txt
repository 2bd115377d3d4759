# The interface to PD, and what its implementations share.
nokv_library(pd_client
  SOURCES known_members.cc member_choice.cc pd_user_store.cc timestamp_sharing.cc
  DEPS nokv::base nokv::proto nokv::users absl::time nokv::socket)

nokv_test(pd_client_test
  SOURCES driver_clock_test.cc member_choice_test.cc pd_user_store_test.cc
          timestamp_sharing_test.cc
  DEPS nokv::pd_client)
