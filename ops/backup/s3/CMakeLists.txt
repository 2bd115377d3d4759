# Objects in a bucket of S3.
nokv_library(backup_s3
  SOURCES s3_http.cc s3_replies.cc s3_settings.cc s3_store.cc
  DEPS nokv::backup_objects nokv::base nokv::vfs
  PRIVATE_DEPS OpenSSL::Crypto PkgConfig::CURL PkgConfig::PUGIXML absl::strings)

nokv_test(backup_s3_test
  SOURCES s3_replies_test.cc s3_settings_test.cc
  DEPS nokv::backup_s3 absl::strings SANITIZE address)
