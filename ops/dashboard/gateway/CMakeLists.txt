# The pure parts of a gateway's dashboard.
nokv_library(redis_page
  SOURCES findings.cc traffic.cc
  DEPS nokv::daemon nokv::gateway_clients nokv::hot nlohmann_json::nlohmann_json
  PRIVATE_DEPS nokv::answer nokv::base nokv::gateway_command nokv::site nokv::text)

nokv_test(gateway_dashboard_test SOURCES dashboard_test.cc DEPS nokv::gateway_command nokv::redis_page)
