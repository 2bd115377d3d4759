# Allocates unique IDs, and reserves them on disk in advance.
nokv_library(pd_id SOURCES high_water_mark.cc id_allocator.cc DEPS nokv::base)

nokv_test(pd_id_test SOURCES high_water_mark_test.cc id_allocator_test.cc DEPS nokv::pd_id
  SANITIZE thread)
