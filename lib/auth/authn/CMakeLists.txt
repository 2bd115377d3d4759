# Hashes and checks passwords, and identifies callers.
nokv_library(sign_in
  SOURCES guard.cc passwords.cc password_verifier.cc
  DEPS nokv::tls nokv::users
  PRIVATE_DEPS absl::strings OpenSSL::Crypto)

nokv_test(sign_in_test SOURCES password_verifier_test.cc DEPS nokv::sign_in SANITIZE address)
