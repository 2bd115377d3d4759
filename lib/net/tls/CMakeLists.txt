# Certificates, and TLS on sockets.
nokv_library(tls
  SOURCES ca.cc certificates.cc context.cc description.cc grpc_curves.cc pem.cc probe.cc
    reasons.cc stream.cc x509.cc
  DEPS nokv::base nokv::socket
  PRIVATE_DEPS nokv::vfs OpenSSL::SSL OpenSSL::Crypto)

nokv_test(tls_test
  SOURCES certificates_test.cc probe_test.cc stream_test.cc
  DEPS nokv::tls nokv::vfs OpenSSL::SSL SANITIZE address)
