// Owners for OpenSSL's objects, and the fields of a certificate. Only this folder includes it.
//
// Thread-safety: safe.
#pragma once

#include "lib/net/tls/certificates.h"

#include <cstdint>
#include <memory>
#include <openssl/evp.h>
#include <openssl/x509v3.h>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::tls {

template <auto kFree>
struct FreeWith {
  template <typename T>
  void operator()(T* object) const {
    kFree(object);
  }
};

template <typename T, auto kFree>
using Owned = std::unique_ptr<T, FreeWith<kFree>>;

using OwnedCertificate = Owned<X509, X509_free>;
using OwnedKey = Owned<EVP_PKEY, EVP_PKEY_free>;
using CertificateList = std::vector<OwnedCertificate>;

// Leaves out names that could be mistaken for others: those with a zero byte, and all common names
// if there are several.
Identity IdentityOf(const X509& certificate);

// The DNS names and IP addresses for which a server may show the certificate.
std::vector<std::string> HostsOf(const X509& certificate);

// These return printable text, such as "CN=alice".
std::string SubjectOf(const X509& certificate);
std::string IssuerOf(const X509& certificate);

uint64_t BeginMillis(const X509& certificate);
uint64_t ExpiryMillis(const X509& certificate);

bool IsForServers(X509& certificate);
bool IsForClients(X509& certificate);

// Returns a time such as "2026-01-31 12:00:00 UTC".
std::string TimeText(uint64_t millis);

// Writes bytes other than printable ASCII as `\xHH`, and cuts the text after 256 bytes.
std::string Printable(std::string_view bytes);

// Returns the reason of OpenSSL's first error on this thread, and clears its errors. They would
// confuse the next user of OpenSSL on the thread, such as gRPC.
std::string TakeOpenSslError();

}  // namespace nokv::tls
