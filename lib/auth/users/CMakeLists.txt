# Users and their permissions, as values.
nokv_library(users
  SOURCES audit_log.cc caller.cc key_ranges.cc user.cc user_set.cc user_store.cc
  DEPS nokv::base)

nokv_test(user_values_test SOURCES key_ranges_test.cc users_test.cc DEPS nokv::users
  SANITIZE address)
