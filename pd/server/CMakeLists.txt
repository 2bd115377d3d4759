# The implementation of PD, with plain structs as its interface. The network service only
# translates.
nokv_library(pd
  SOURCES backups.cc garbage_collection.cc growth.cc monitoring.cc
          placement_driver.cc repair.cc saving.cc scheduling.cc unsaved_plans.cc
          user_registry.cc replacing.cc shared_state.cc
  DEPS nokv::base nokv::pd_gc nokv::pd_model nokv::pd_id nokv::pd_tso nokv::pd_schedule nokv::pd_storage
       nokv::pd_monitor nokv::users)

nokv_test(pd_server_test
  SOURCES cluster_version_test.cc garbage_collection_test.cc growth_test.cc known_faults_test.cc
          old_directory_test.cc placement_driver_test.cc repair_test.cc replacing_test.cc
  DEPS nokv::pd nokv::vfs SANITIZE thread)
