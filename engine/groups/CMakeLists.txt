# Groups of records in the log: their format, and where each entry of each group is.
nokv_library(groups
  SOURCES group_index.cc group_record.cc group_set.cc
  DEPS nokv::base nokv::log)

nokv_test(groups_test
  SOURCES group_index_test.cc group_record_test.cc group_set_test.cc
  DEPS nokv::groups SANITIZE address)
