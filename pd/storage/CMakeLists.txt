# Stores PD's state in its own embedded database.
nokv_library(pd_storage
  SOURCES pd_storage.cc records.cc state_writer.cc user_records.cc
  DEPS nokv::base nokv::db nokv::pd_gc nokv::pd_model nokv::users)

nokv_test(pd_storage_test
  SOURCES pd_storage_test.cc records_test.cc
  DEPS nokv::pd_storage nokv::vfs)
