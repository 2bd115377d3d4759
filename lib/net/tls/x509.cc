#include "lib/net/tls/x509.h"

#include <algorithm>
#include <arpa/inet.h>
#include <ctime>
#include <openssl/err.h>

namespace nokv::tls {
namespace {

constexpr size_t kPrintedBytesMax = 256;

std::string_view BytesOf(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<size_t>(ASN1_STRING_length(text))};
}

bool IsUnambiguous(std::string_view name) {
  return !name.empty() && name.find('\0') == std::string_view::npos;
}

std::string CommonNameOf(const X509& certificate) {
  const X509_NAME* subject = X509_get_subject_name(&certificate);
  const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (index < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, index) >= 0) return "";
  unsigned char* utf8 = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&utf8, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)));
  if (size < 0) return "";
  const std::string name(reinterpret_cast<const char*>(utf8), static_cast<size_t>(size));
  OPENSSL_free(utf8);
  return IsUnambiguous(name) ? name : "";
}

std::string AddressText(std::string_view bytes) {
  if (bytes.size() != 4 && bytes.size() != 16) return "";
  char text[INET6_ADDRSTRLEN] = {};
  inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), text, sizeof(text));
  return text;
}

// Returns the DNS names, and the names of `further_type`.
std::vector<std::string> AlternativeNames(const X509& certificate, int further_type) {
  const Owned<GENERAL_NAMES, GENERAL_NAMES_free> all(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    int type = 0;
    const void* value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(all.get(), i), &type);
    if (type != GEN_DNS && type != further_type) continue;
    const std::string_view bytes = BytesOf(static_cast<const ASN1_STRING*>(value));
    std::string name = type == GEN_IPADD ? AddressText(bytes) : std::string(bytes);
    if (IsUnambiguous(name)) names.push_back(std::move(name));
  }
  return names;
}

std::string NameText(const X509_NAME* name) {
  const Owned<BIO, BIO_free> out(BIO_new(BIO_s_mem()));
  // This format escapes control characters and all bytes beyond ASCII.
  if (out == nullptr || X509_NAME_print_ex(out.get(), name, 0, XN_FLAG_RFC2253) <= 0) return "";
  char* text = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(out.get(), &text));
  return {text, std::min(size, kPrintedBytesMax)};
}

uint64_t MillisOf(const ASN1_TIME* time) {
  std::tm fields = {};
  if (ASN1_TIME_to_tm(time, &fields) != 1) return 0;
  return static_cast<uint64_t>(std::max<int64_t>(0, timegm(&fields))) * 1000;
}

}  // namespace

Identity IdentityOf(const X509& certificate) {
  return {.common_name = CommonNameOf(certificate),
          .other_names = AlternativeNames(certificate, GEN_URI)};
}

std::vector<std::string> HostsOf(const X509& certificate) {
  return AlternativeNames(certificate, GEN_IPADD);
}

std::string SubjectOf(const X509& certificate) {
  return NameText(X509_get_subject_name(&certificate));
}

std::string IssuerOf(const X509& certificate) {
  return NameText(X509_get_issuer_name(&certificate));
}

uint64_t BeginMillis(const X509& certificate) {
  return MillisOf(X509_get0_notBefore(&certificate));
}

uint64_t ExpiryMillis(const X509& certificate) {
  return MillisOf(X509_get0_notAfter(&certificate));
}

bool IsForServers(X509& certificate) {
  return X509_check_purpose(&certificate, X509_PURPOSE_SSL_SERVER, 0) == 1;
}

bool IsForClients(X509& certificate) {
  return X509_check_purpose(&certificate, X509_PURPOSE_SSL_CLIENT, 0) == 1;
}

std::string TimeText(uint64_t millis) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC",
                          absl::FromUnixMillis(static_cast<int64_t>(millis)), absl::UTCTimeZone());
}

std::string Printable(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes.substr(0, kPrintedBytesMax)) {
    if (byte >= ' ' && byte <= '~') {
      text += byte;
    } else {
      text += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
    }
  }
  return bytes.size() > kPrintedBytesMax ? text + "..." : text;
}

std::string TakeOpenSslError() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown error of OpenSSL";
}

}  // namespace nokv::tls
