# PD as a process, which `nokv pd` runs.
nokv_library(placement
  SOURCES health_text.cc metrics.cc process.cc relay.cc settings.cc store_addresses.cc
  DEPS nokv::answers nokv::client_grpc nokv::command_access nokv::config nokv::daemon nokv::pd_rpc nokv::sign_in
       nokv::tls nokv::vfs nlohmann_json::nlohmann_json
  PRIVATE_DEPS nokv::pd_page spdlog::spdlog)

nokv_test(placement_test SOURCES settings_test.cc DEPS nokv::placement)
