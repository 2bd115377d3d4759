# Certificates, and TLS on sockets.
nokv_library(tls
  SOURCES authority.cc certificates.cc context.cc description.cc pem.cc probe.cc reasons.cc
    stream.cc x509.cc
  DEPS nokv::base
  PRIVATE_DEPS nokv::vfs OpenSSL::SSL OpenSSL::Crypto)
