# Tells people about the cluster: its tolerance, tasks, gateways and the load of its keys.
nokv_library(pd_monitor
  SOURCES crowded_places.cc gateway_list.cc key_sweep.cc dashboard_urls.cc span_folder.cc
          store_stop.cc task_list.cc task_obstacle.cc tolerance_watch.cc
  DEPS nokv::base nokv::pd_model nokv::pd_schedule)

nokv_test(pd_monitor_test
  SOURCES crowded_places_test.cc gateway_list_test.cc key_sweep_test.cc dashboard_urls_test.cc
          store_stop_test.cc task_list_test.cc tolerance_watch_test.cc
  DEPS nokv::pd_monitor)
