#include "lib/net/grpc/authorizer.h"

#include "lib/auth/authn/guard.h"
#include "lib/net/grpc/access_rules.h"

#include <absl/strings/str_replace.h>
#include <grpc/grpc_security_constants.h>

#include <grpcpp/security/auth_context.h>
#include <grpcpp/server_context.h>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::net {
namespace {

// gRPC names a peer "ipv4:10.0.0.1:4711" or "ipv6:%5B::1%5D:4711".
std::string PeerAddress(const grpc::ServerContext& context) {
  const std::string peer = context.peer();
  return absl::StrReplaceAll(peer.substr(peer.find(':') + 1), {{"%5B", "["}, {"%5D", "]"}});
}

std::vector<std::string> PeerProperty(const grpc::AuthContext& context, const char* name) {
  std::vector<std::string> values;
  for (const grpc::string_ref& value : context.FindPropertyValues(name)) {
    values.emplace_back(value.data(), value.size());
  }
  return values;
}

// gRPC reports only the first common name, but the CA may have checked another one. The
// subject has the syntax of RFC 2253.
bool HasSeveralCommonNames(const grpc::AuthContext& peer) {
  int count = 0;
  for (const grpc::string_ref& value : peer.FindPropertyValues(GRPC_X509_SUBJECT_PROPERTY_NAME)) {
    const std::string_view subject(value.data(), value.size());
    bool begins_field = true;
    for (size_t at = 0; at < subject.size(); at += subject[at] == '\\' ? 2U : 1U) {
      if (begins_field && subject.substr(at).starts_with("CN=")) ++count;
      begins_field = subject[at] == ',' || subject[at] == '+';
    }
  }
  return count > 1;
}

void ReadConnection(const grpc::ServerContext& context, users::Presented& presented) {
  const std::shared_ptr<const grpc::AuthContext> peer = context.auth_context();
  if (peer == nullptr) return;
  const auto types = PeerProperty(*peer, GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME);
  presented.has_tls = !types.empty() && (types[0] == GRPC_SSL_TRANSPORT_SECURITY_TYPE ||
                                         types[0] == GRPC_TLS_TRANSPORT_SECURITY_TYPE);
  if (!presented.has_tls || peer->FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME).empty()) {
    return;
  }
  tls::Identity& identity = presented.certificate.emplace();
  const auto common_names = PeerProperty(*peer, GRPC_X509_CN_PROPERTY_NAME);
  if (!common_names.empty() && !HasSeveralCommonNames(*peer)) {
    identity.common_name = common_names[0];
  }
  identity.other_names = PeerProperty(*peer, GRPC_PEER_DNS_PROPERTY_NAME);
  for (std::string& uri : PeerProperty(*peer, GRPC_PEER_URI_PROPERTY_NAME)) {
    identity.other_names.push_back(std::move(uri));
  }
}

// A header of another scheme may be meant for a proxy, so it is ignored.
void ReadPassword(const grpc::ServerContext& context, users::Presented& presented) {
  const auto header = context.client_metadata().find("authorization");
  if (header == context.client_metadata().end()) return;
  std::optional<users::NameAndPassword> credentials =
      users::ParseAuthorization({header->second.data(), header->second.size()});
  if (!credentials) return;
  presented.name = std::move(credentials->name);
  presented.password = users::DigestOf(credentials->password);
}

}  // namespace

std::optional<absl::Status> Pass::Identify() {
  // The generation is read first, so that a change during this call is noticed next time.
  const uint64_t generation = guard_->directory.generation();
  std::optional<absl::StatusOr<users::Caller>> caller = guard_->Identify(*presented_);
  caller_ = caller && caller->ok() ? *std::move(*caller) : users::Caller();
  if (!caller) return std::nullopt;
  if (!caller->ok()) return caller->status();
  absl::Status allowed = caller_.Check(access_);
  if (allowed.ok()) {
    generation_ = generation;
  } else {
    NoteRefusal(allowed);
  }
  return allowed;
}

absl::Status Pass::Renew() {
  if (guard_ == nullptr || guard_->directory.generation() == generation_) return absl::OkStatus();
  return Identify().value_or(
      UnavailableError("the password must be verified again; connect again"));
}

void Pass::Audit(std::string_view action) const {
  if (guard_ != nullptr) guard_->audit.Action(caller_.Describe(), presented_->address, action);
}

void Pass::NoteRefusal(const absl::Status& refusal) const {
  if (guard_ == nullptr) return;
  guard_->audit.Refused(caller_.Describe(), presented_->address,
                        fmt::format("{}: {}", method_, StdView(refusal.message())));
}

// An admission that waits for a hash. It counts as an operation of the loop, so that the server
// outlives the call that `done` holds.
class Authorizer::Wait : public std::enable_shared_from_this<Wait> {
 public:
  Wait(Pass pass, std::shared_ptr<CompletionLoop> loop, Done done)
      : pass_(std::move(pass)), loop_(std::move(loop)), done_(std::move(done)) {}

  void Begin() {
    void* const tag = hashed_.Begin(loop_, shared_from_this());
    if (tag == nullptr) return;
    // The step may end this object while Prepare() or CompleteSoon() still runs.
    const std::shared_ptr<const users::Presented> presented = pass_.presented_;
    pass_.guard_->Prepare(*presented, [this, tag, loop = loop_](absl::Status status) {
      status_ = std::move(status);
      loop->CompleteSoon(tag);
    });
  }

 private:
  void OnHashed(bool) {
    if (!status_.ok()) return done_(status_);
    Decide(std::move(pass_), loop_, std::move(done_));
  }

  Pass pass_;
  const std::shared_ptr<CompletionLoop> loop_;
  Done done_;
  absl::Status status_;
  Step<Wait> hashed_{&Wait::OnHashed};
};

void Authorizer::Admit(const grpc::ServerContext& context, std::string_view method,
                       const std::shared_ptr<CompletionLoop>& loop, Done done) const {
  if (guard_ == nullptr) return done(Pass());
  const std::optional<users::Access> access = AccessOf(method);
  if (!access) return done(PermissionDeniedError("the method {} has no rule", method));

  auto presented = std::make_shared<users::Presented>();
  presented->address = PeerAddress(context);
  if (guard_->certificates != nullptr) ReadConnection(context, *presented);
  ReadPassword(context, *presented);
  Pass pass;
  pass.guard_ = guard_;
  pass.presented_ = std::move(presented);
  pass.method_ = method;
  pass.access_ = *access;
  Decide(std::move(pass), loop, std::move(done));
}

void Authorizer::Decide(Pass pass, const std::shared_ptr<CompletionLoop>& loop, Done done) {
  const std::optional<absl::Status> allowed = pass.Identify();
  if (!allowed) return std::make_shared<Wait>(std::move(pass), loop, std::move(done))->Begin();
  if (!allowed->ok()) return done(*allowed);
  done(std::move(pass));
}

}  // namespace nokv::net
