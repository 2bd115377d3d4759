#include "lib/net/tls/certificates.h"

#include "engine/base/mutex.h"
#include "engine/vfs/file_system.h"
#include "lib/net/tls/context.h"
#include "lib/net/tls/pem.h"
#include "lib/net/tls/reasons.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <openssl/err.h>
#include <utility>

namespace nokv::tls {
namespace {

constexpr uint64_t kFileBytesMax = 4 << 20;

// Returns the words with which messages name a file. The path is empty for FromPem().
std::string SourceText(std::string_view kind, const std::string& path) {
  return path.empty() ? fmt::format("the {} text", kind)
                      : fmt::format("the {} file {}", kind, Printable(path));
}

bool MatchesNodeName(std::string_view pattern, std::string_view name) {
  if (name.empty()) return false;
  if (name == pattern) return true;
  if (!pattern.starts_with("*.") || !name.ends_with(pattern.substr(1))) return false;
  const std::string_view label = name.substr(0, name.size() - (pattern.size() - 1));
  // The other characters would let a URI or a mail address pass for a host name.
  return !label.empty() && label.find_first_of("./:@ ") == std::string_view::npos;
}

bool HasNodeName(const Settings& settings, const Identity& identity) {
  for (const std::string& pattern : settings.node_names) {
    if (MatchesNodeName(pattern, identity.common_name)) return true;
    for (const std::string& name : identity.other_names) {
      if (MatchesNodeName(pattern, name)) return true;
    }
  }
  return false;
}

absl::StatusOr<std::string> ReadPemFile(const vfs::FileSystem& files, std::string_view kind,
                                        const std::string& path) {
  if (path.empty()) return std::string();
  absl::StatusOr<std::string> text = vfs::ReadFile(files, path, kFileBytesMax);
  const std::string source = SourceText(kind, path);
  if (text.ok() && text->empty()) return FailedPreconditionError("{} is empty", source);
  if (text.ok()) return text;
  if (absl::IsNotFound(text.status())) {
    return NotFoundError("{} does not exist; correct the path, or create it with `nokv certs`",
                         source);
  }
  return absl::Status(text.status().code(),
                      fmt::format("cannot read {}: {}", source, StdView(text.status().message())));
}

absl::StatusOr<PemTexts> ReadPemFiles(const Settings& settings, const vfs::FileSystem& files) {
  PemTexts texts;
  ASSIGN_OR_RETURN(texts.ca, ReadPemFile(files, "CA", settings.ca_file));
  ASSIGN_OR_RETURN(texts.cert, ReadPemFile(files, "certificate", settings.cert_file));
  ASSIGN_OR_RETURN(texts.key, ReadPemFile(files, "key", settings.key_file));
  return texts;
}

// OpenSSL ends a chain only at a root, or at a certificate that is marked as trusted. This marks
// the intermediate CAs whose issuer is not in the list. Unlike OpenSSL's flag for partial chains,
// the mark is a part of the PEM, so it also reaches gRPC.
bool MarkTrustAnchors(const CertificateList& authorities, uint64_t now_ms) {
  for (const OwnedCertificate& each : authorities) {
    const auto is_issuer = [&each](const OwnedCertificate& other) {
      return X509_check_issued(other.get(), each.get()) == X509_V_OK;
    };
    if (std::any_of(authorities.begin(), authorities.end(), is_issuer)) continue;
    // OpenSSL checks neither the dates nor the usages of a marked certificate.
    if (ExpiryMillis(*each) < now_ms) continue;
    for (const auto& [purpose, usage] : {std::pair(X509_PURPOSE_SSL_SERVER, NID_server_auth),
                                         std::pair(X509_PURPOSE_SSL_CLIENT, NID_client_auth)}) {
      if (X509_check_purpose(each.get(), purpose, /*ca=*/1) != 1) continue;
      if (X509_add1_trust_object(each.get(), OBJ_nid2obj(usage)) != 1) return false;
    }
  }
  return true;
}

// Parses and checks one version of the files.
class MaterialBuilder {
 public:
  MaterialBuilder(const Settings& settings, uint64_t now_ms)
      : settings_(settings),
        now_ms_(now_ms),
        ca_source_(SourceText("CA", settings.ca_file)),
        cert_source_(SourceText("certificate", settings.cert_file)),
        key_source_(SourceText("key", settings.key_file)) {}

  absl::StatusOr<std::shared_ptr<const Material>> Build(const PemTexts& texts) {
    const absl::Status status = Fill(texts);
    ERR_clear_error();
    if (!status.ok()) return status;
    return std::make_shared<const Material>(std::move(material_));
  }

 private:
  absl::Status Fill(const PemTexts& texts) {
    if (!texts.ca.empty()) RETURN_IF_ERROR(AddAuthorities(texts.ca));
    if (!texts.cert.empty()) {
      RETURN_IF_ERROR(AddChainAndKey(texts));
      RETURN_IF_ERROR(CheckDates());
      RETURN_IF_ERROR(CheckUsage());
      RETURN_IF_ERROR(FindAuthority());
      material_.cert_pem = ToPem(parsed_.chain);
      material_.key_pem = ToPem(*parsed_.key);
      ASSIGN_OR_RETURN(material_.server_context, Context(Side::kServer));
    } else if (!texts.key.empty()) {
      return InvalidArgumentError("{} needs its certificate; give that with --tls-cert",
                                  key_source_);
    }
    ASSIGN_OR_RETURN(material_.client_context, Context(Side::kClient));
    return absl::OkStatus();
  }

  absl::Status AddAuthorities(const std::string& text) {
    ASSIGN_OR_RETURN(parsed_.authorities, ParseCertificates(text, ca_source_));
    bool has_authority = false;
    for (const OwnedCertificate& each : parsed_.authorities) {
      // A server's certificate that has signed itself is its own CA.
      if (X509_check_ca(each.get()) == 0 && X509_self_signed(each.get(), 0) != 1) continue;
      has_authority = true;
      if (ExpiryMillis(*each) > material_.authority_expiry_ms) TakeAuthorityDates(*each);
    }
    if (!has_authority) {
      return FailedPreconditionError(
          "{} has the certificate \"{}\", which is not a CA's; check whether the files are swapped",
          ca_source_, SubjectOf(*parsed_.authorities.front()));
    }
    if (material_.authority_expiry_ms < now_ms_) {
      return FailedPreconditionError("{} has expired at {}; replace the CA", ca_source_,
                                     TimeText(material_.authority_expiry_ms));
    }
    if (!MarkTrustAnchors(parsed_.authorities, now_ms_)) return LackOfMemory();
    material_.ca_pem = ToPem(parsed_.authorities);
    return absl::OkStatus();
  }

  void TakeAuthorityDates(const X509& authority) {
    material_.authority_start_ms = BeginMillis(authority);
    material_.authority_expiry_ms = ExpiryMillis(authority);
  }

  absl::Status AddChainAndKey(const PemTexts& texts) {
    CertificateList& chain = parsed_.chain;
    ASSIGN_OR_RETURN(chain, ParseCertificates(texts.cert, cert_source_));
    if (texts.key.empty() && texts.cert.find("PRIVATE KEY") == std::string::npos) {
      return InvalidArgumentError("{} needs its key; give that with --tls-key", cert_source_);
    }
    ASSIGN_OR_RETURN(parsed_.key, texts.key.empty() ? ParseKey(texts.cert, cert_source_)
                                                    : ParseKey(texts.key, key_source_));
    const auto own = std::find_if(chain.begin(), chain.end(), [&](const OwnedCertificate& each) {
      return X509_check_private_key(each.get(), parsed_.key.get()) == 1;
    });
    if (own == chain.end()) {
      return FailedPreconditionError(
          "{} does not match {} (\"{}\"); use the key with which this certificate was created",
          texts.key.empty() ? "the key" : key_source_, cert_source_, SubjectOf(*chain.front()));
    }
    std::rotate(chain.begin(), own, own + 1);  // Some tools write the chain first.
    material_.identity = IdentityOf(*chain.front());
    return absl::OkStatus();
  }

  absl::Status CheckDates() {
    material_.certificate_expiry_ms = UINT64_MAX;
    for (const OwnedCertificate& each : parsed_.chain) {
      const uint64_t expiry_ms = ExpiryMillis(*each);
      if (expiry_ms < now_ms_) {
        return FailedPreconditionError("\"{}\" in {} has expired at {}; renew it", SubjectOf(*each),
                                       cert_source_, TimeText(expiry_ms));
      }
      if (BeginMillis(*each) > now_ms_) {
        return FailedPreconditionError(
            "\"{}\" in {} is not yet valid, only from {} on; check this machine's clock",
            SubjectOf(*each), cert_source_, TimeText(BeginMillis(*each)));
      }
      if (expiry_ms >= material_.certificate_expiry_ms) continue;
      material_.certificate_start_ms = BeginMillis(*each);
      material_.certificate_expiry_ms = expiry_ms;
    }
    return absl::OkStatus();
  }

  absl::Status CheckUsage() const {
    X509& own = *parsed_.chain.front();
    if (is_node() && !(IsForServers(own) && IsForClients(own))) {
      return FailedPreconditionError(
          "{} is a node's, but is not valid for {}; a node needs the extended key usages "
          "serverAuth and clientAuth, but --redis-tls-cert of a gateway only serverAuth",
          cert_source_, IsForServers(own) ? "clients" : "servers");
    }
    if (settings_.is_server && !IsForServers(own)) {
      return FailedPreconditionError(
          "{} (\"{}\") is not valid for servers, which need the extended key usage serverAuth; "
          "create a node's certificate with `nokv certs node`",
          cert_source_, SubjectOf(own));
    }
    return absl::OkStatus();
  }

  // Only a node's certificate must be signed by one of the CAs. Others may be signed by a
  // CA that only their peers trust.
  absl::Status FindAuthority() {
    if (parsed_.authorities.empty()) return absl::OkStatus();
    const Owned<X509_STORE, X509_STORE_free> trusted(X509_STORE_new());
    const auto free_stack = [](STACK_OF(X509) * stack) { sk_X509_free(stack); };
    const std::unique_ptr<STACK_OF(X509), decltype(free_stack)> shown(sk_X509_new_null(),
                                                                      free_stack);
    const Owned<X509_STORE_CTX, X509_STORE_CTX_free> check(X509_STORE_CTX_new());
    if (trusted == nullptr || shown == nullptr || check == nullptr) return LackOfMemory();
    for (const OwnedCertificate& each : parsed_.authorities) {
      if (X509_STORE_add_cert(trusted.get(), each.get()) != 1) return LackOfMemory();
    }
    for (const OwnedCertificate& each : parsed_.chain) {
      if (sk_X509_push(shown.get(), each.get()) <= 0) return LackOfMemory();
    }
    if (X509_STORE_CTX_init(check.get(), trusted.get(), parsed_.chain.front().get(), shown.get()) !=
        1) {
      return LackOfMemory();
    }
    X509_STORE_CTX_set_time(check.get(), 0, static_cast<time_t>(now_ms_ / 1000));
    X509_VERIFY_PARAM_set_trust(
        X509_STORE_CTX_get0_param(check.get()),
        IsForServers(*parsed_.chain.front()) ? X509_TRUST_SSL_SERVER : X509_TRUST_SSL_CLIENT);
    if (X509_verify_cert(check.get()) == 1) {
      TakeVerifiedChain(X509_STORE_CTX_get0_chain(check.get()));
    } else if (is_node()) {
      return FailedPreconditionError("{} does not fit {}: {}", cert_source_, ca_source_,
                                     WhyInvalid(*check, "the certificate", ""));
    }
    return absl::OkStatus();
  }

  void TakeVerifiedChain(const STACK_OF(X509) * verified) {
    const int root = sk_X509_num(verified) - 1;
    const bool lacks_intermediates = parsed_.chain.size() == 1;
    TakeAuthorityDates(*sk_X509_value(verified, root));
    for (int i = 1; i < root; ++i) {
      X509* intermediate = sk_X509_value(verified, i);
      if (ExpiryMillis(*intermediate) < material_.authority_expiry_ms) {
        TakeAuthorityDates(*intermediate);
      }
      // They are in the CA file then. Peers that have only the root need them.
      if (lacks_intermediates && X509_up_ref(intermediate) == 1) {
        parsed_.chain.emplace_back(intermediate);
      }
    }
  }

  absl::StatusOr<std::shared_ptr<SSL_CTX>> Context(Side side) const {
    absl::StatusOr<std::shared_ptr<SSL_CTX>> context = NewContext(parsed_, side);
    if (context.ok()) return context;
    return FailedPreconditionError(
        "cannot use {}: {}; TLS needs EC keys or RSA keys of at least 2048 bits, and signatures "
        "with SHA-256 or better",
        parsed_.chain.empty() ? ca_source_ : cert_source_, StdView(context.status().message()));
  }

  absl::Status LackOfMemory() const {
    return UnavailableError("cannot check {}: {}", cert_source_, TakeOpenSslError());
  }

  bool is_node() const { return HasNodeName(settings_, material_.identity); }

  const Settings& settings_;
  const uint64_t now_ms_;
  const std::string ca_source_;
  const std::string cert_source_;
  const std::string key_source_;
  ParsedFiles parsed_;
  Material material_;
};

class LoadedCertificates final : public Certificates {
 public:
  // Without `files`, the material never changes.
  LoadedCertificates(Settings settings, const vfs::FileSystem* files, Clock& clock)
      : settings_(std::move(settings)), files_(files), clock_(clock) {}

  const Settings& settings() const override { return settings_; }

  std::shared_ptr<const Material> Current() const override {
    MutexLock lock(current_mutex_);
    return current_;
  }

  absl::StatusOr<bool> Reload() override {
    if (files_ == nullptr) return false;
    MutexLock lock(reload_mutex_);
    // Times and sizes of files would miss a swapped link, or two writes within one tick.
    ASSIGN_OR_RETURN(PemTexts texts, ReadPemFiles(settings_, *files_));
    if (texts == texts_ && Current() != nullptr) return false;
    RETURN_IF_ERROR(Adopt(texts));
    texts_ = std::move(texts);
    return true;
  }

  bool IsNode(const Identity& identity) const override { return HasNodeName(settings_, identity); }

  absl::Status Adopt(const PemTexts& texts) {
    ASSIGN_OR_RETURN(std::shared_ptr<const Material> material,
                     MaterialBuilder(settings_, clock_.WallMillis()).Build(texts));
    const std::shared_ptr<const Material> previous = Current();
    if (previous != nullptr && IsNode(previous->identity) && !IsNode(material->identity)) {
      return FailedPreconditionError(
          "{} is no longer a node's; replace it by a certificate with the name {}",
          SourceText("certificate", settings_.cert_file),
          Printable(fmt::format("{}", fmt::join(settings_.node_names, " or "))));
    }
    MutexLock lock(current_mutex_);
    current_ = std::move(material);
    return absl::OkStatus();
  }

 private:
  const Settings settings_;
  const vfs::FileSystem* const files_;
  Clock& clock_;

  Mutex reload_mutex_;  // Keeps a slow reload from replacing the result of a later one.
  PemTexts texts_ ABSL_GUARDED_BY(reload_mutex_);

  mutable Mutex current_mutex_;
  std::shared_ptr<const Material> current_ ABSL_GUARDED_BY(current_mutex_);
};

}  // namespace

absl::StatusOr<std::shared_ptr<Certificates>> Certificates::Load(const Settings& settings,
                                                                 const vfs::FileSystem& files,
                                                                 Clock& clock) {
  auto certificates = std::make_shared<LoadedCertificates>(settings, &files, clock);
  RETURN_IF_ERROR(certificates->Reload().status());
  return certificates;
}

absl::StatusOr<std::shared_ptr<Certificates>> Certificates::FromPem(const PemTexts& texts,
                                                                    Clock& clock,
                                                                    const Settings& settings) {
  auto certificates = std::make_shared<LoadedCertificates>(settings, nullptr, clock);
  RETURN_IF_ERROR(certificates->Adopt(texts));
  return certificates;
}

}  // namespace nokv::tls
