# The history and the API of the cluster's page.
nokv_library(pd_page
  SOURCES event_list.cc events.cc heat_map.cc heat_rows.cc history.cc dashboard.cc profile.cc progress.cc
          state_json.cc traffic.cc
  DEPS nokv::answers nokv::base nokv::config nokv::daemon nokv::proto nokv::site
       nlohmann_json::nlohmann_json
  PRIVATE_DEPS nokv::stored_key nokv::text)
target_compile_definitions(nokv_pd_page PRIVATE NOKV_VERSION="${PROJECT_VERSION}")

nokv_test(pd_page_test
  SOURCES events_test.cc heat_map_test.cc dashboard_test.cc traffic_test.cc
  DEPS nokv::pd_page)
