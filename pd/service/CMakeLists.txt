# Implements the calls of proto/pd.proto, without a network.
nokv_library(pd_service
  SOURCES heartbeat_session.cc monitoring_calls.cc replacing_calls.cc service.cc
          translate.cc translate_monitoring.cc
  DEPS nokv::base nokv::pd nokv::proto nokv::region_proto nokv::users)

nokv_test(pd_service_test
  SOURCES growth_test.cc monitoring_test.cc restore_test.cc service_test.cc translate_test.cc
          users_test.cc
  DEPS nokv::pd_service nokv::vfs)
