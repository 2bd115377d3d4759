nokv_library(http
  SOURCES http.cc http_client.cc http_connections.cc
  DEPS nokv::base nokv::sign_in nokv::tls nokv::socket
  PRIVATE_DEPS absl::strings absl::time)

nokv_test(http_test SOURCES http_test.cc DEPS nokv::http SANITIZE address)
