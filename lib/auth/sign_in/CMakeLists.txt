# Hashes and checks passwords, and identifies callers.
nokv_library(sign_in
  SOURCES guard.cc passwords.cc sign_in.cc
  DEPS nokv::tls nokv::users
  PRIVATE_DEPS absl::strings OpenSSL::Crypto)

nokv_test(sign_in_test SOURCES sign_in_test.cc DEPS nokv::sign_in)
