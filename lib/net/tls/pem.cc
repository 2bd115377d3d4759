#include "lib/net/tls/pem.h"

#include "engine/base/check.h"

#include <algorithm>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <vector>

namespace nokv::tls {
namespace {

constexpr std::string_view kBegin = "-----BEGIN ";
constexpr std::string_view kDashes = "-----";

struct Block {
  std::string label;
  std::string body;
};

bool IsCertificateBlock(const Block& block) {
  return block.label == "CERTIFICATE" || block.label == "X509 CERTIFICATE";
}

bool IsKeyBlock(const Block& block) { return block.label.ends_with("PRIVATE KEY"); }

absl::StatusOr<std::vector<Block>> SplitBlocks(std::string_view bytes, const std::string& source) {
  if (bytes.empty()) return FailedPreconditionError("{} is empty", source);
  std::string text(bytes);
  // PEM is ASCII, so its UTF-16 differs only by zero bytes.
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) std::erase(text, '\0');

  std::vector<Block> blocks;
  for (size_t at = text.find(kBegin); at != std::string::npos; at = text.find(kBegin, at)) {
    const size_t label_at = at + kBegin.size();
    const size_t label_end = std::min(text.find(kDashes, label_at), text.size());
    std::string label = text.substr(label_at, label_end - label_at);
    const size_t body_at = label_end + kDashes.size();
    at = text.find(fmt::format("-----END {}-----", label), body_at);
    if (at == std::string::npos) {
      return FailedPreconditionError(
          "{} is incomplete: block {} has no END line; copy the file again", source,
          blocks.size() + 1);
    }
    blocks.push_back({.label = std::move(label), .body = text.substr(body_at, at - body_at)});
  }
  if (!blocks.empty()) return blocks;
  if (text.starts_with('\x30')) {  // This byte begins a sequence of ASN.1.
    return FailedPreconditionError(
        "{} is DER or PKCS#12, not PEM; convert it with `openssl x509 -inform der`, `openssl pkey "
        "-inform der` or `openssl pkcs12 -noenc`",
        source);
  }
  return FailedPreconditionError("{} is not PEM: it has no line that begins with -----BEGIN",
                                 source);
}

// Returns null if the block is damaged.
template <typename T>
T* DecodeBlock(const Block& block, T* (*from_der)(T**, const unsigned char**, long)) {
  std::string digits = block.body;
  std::erase_if(digits, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
  std::vector<unsigned char> der(digits.size() + 1);
  const int size =
      EVP_DecodeBlock(der.data(), reinterpret_cast<const unsigned char*>(digits.data()),
                      static_cast<int>(digits.size()));
  const unsigned char* next = der.data();
  T* object = size > 0 ? from_der(nullptr, &next, size) : nullptr;
  ERR_clear_error();
  return object;
}

template <typename Write>
std::string WrittenText(const Write& write) {
  const Owned<BIO, BIO_free> out(BIO_new(BIO_s_mem()));
  NOKV_CHECK(out != nullptr && write(out.get()) == 1);  // Only a lack of memory can fail it.
  char* text = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(out.get(), &text));
  return {text, size};
}

}  // namespace

absl::StatusOr<CertificateList> ParseCertificates(std::string_view text,
                                                  const std::string& source) {
  ASSIGN_OR_RETURN(const std::vector<Block> blocks, SplitBlocks(text, source));
  CertificateList certificates;
  for (const Block& block : blocks) {
    if (!IsCertificateBlock(block)) continue;
    certificates.emplace_back(DecodeBlock(block, d2i_X509));
    if (certificates.back() == nullptr) {
      return FailedPreconditionError("{} is damaged at certificate {}; copy the file again", source,
                                     certificates.size());
    }
  }
  if (!certificates.empty()) return certificates;
  if (std::any_of(blocks.begin(), blocks.end(), IsKeyBlock)) {
    return FailedPreconditionError(
        "{} has a private key but no certificate; check whether the files are swapped", source);
  }
  if (blocks.front().label.ends_with("CERTIFICATE REQUEST")) {
    return FailedPreconditionError(
        "{} has a request for a certificate; use the certificate that the CA has returned", source);
  }
  return FailedPreconditionError("{} has no line -----BEGIN CERTIFICATE-----", source);
}

absl::StatusOr<OwnedKey> ParseKey(std::string_view text, const std::string& source) {
  ASSIGN_OR_RETURN(const std::vector<Block> blocks, SplitBlocks(text, source));
  const auto block = std::find_if(blocks.begin(), blocks.end(), IsKeyBlock);
  if (block == blocks.end()) {
    const bool has_certificate = std::any_of(blocks.begin(), blocks.end(), IsCertificateBlock);
    return FailedPreconditionError("{} has {}no private key; check whether the files are swapped",
                                   source, has_certificate ? "a certificate but " : "");
  }
  if (block->label.starts_with("ENCRYPTED") ||
      block->body.find("Proc-Type:") != std::string::npos) {
    return FailedPreconditionError(
        "{} is encrypted with a passphrase; write a copy without one with `openssl pkey -in FILE "
        "-out COPY`, and let only its user read it",
        source);
  }
  OwnedKey key(DecodeBlock(*block, d2i_AutoPrivateKey));
  if (key != nullptr) return key;
  return FailedPreconditionError(
      "{} is damaged, or its key is not in the format PKCS#1, SEC1 or PKCS#8", source);
}

std::string ToPem(const X509& certificate) {
  const auto write = X509_trusted(&certificate) == 1 ? PEM_write_bio_X509_AUX : PEM_write_bio_X509;
  return WrittenText([&](BIO* out) { return write(out, &certificate); });
}

std::string ToPem(const CertificateList& certificates) {
  std::string text;
  for (const OwnedCertificate& certificate : certificates) text += ToPem(*certificate);
  return text;
}

std::string ToPem(const EVP_PKEY& key) {
  return WrittenText([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, &key, nullptr, nullptr, 0, nullptr, nullptr);
  });
}

}  // namespace nokv::tls
