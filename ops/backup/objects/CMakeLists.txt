# The interface of object stores, the store in a directory, and encryption.
nokv_library(backup_objects
  SOURCES directory_store.cc encrypted_store.cc object_store.cc
  DEPS nokv::base nokv::vfs
  PRIVATE_DEPS OpenSSL::Crypto absl::strings)

nokv_test(backup_objects_test
  SOURCES object_store_test.cc
  DEPS nokv::backup_objects absl::strings SANITIZE address)
