#include "gateway/server/tls/admission.h"

#include "lib/auth/authn/guard.h"
#include "lib/net/socket/address.h"

#include <memory>
#include <optional>
#include <sys/socket.h>

namespace nokv::server {
namespace {

std::optional<tls::Identity> CertificateOf(const Arrival& arrival) {
  if (arrival.tls == nullptr) return std::nullopt;
  return arrival.tls->stream().peer();
}

bool IsOfNode(const users::Guard& guard, const Arrival& arrival) {
  const std::optional<tls::Identity> identity = CertificateOf(arrival);
  return identity && guard.certificates->IsNode(*identity);
}

}  // namespace

bool IsOutsider(const ServerOptions& options, std::string_view address, const Arrival& arrival) {
  if (!options.needs_password_for_others) return false;
  if (net::IsLoopbackIp(net::SplitAddress(address).host)) return false;
  return options.guard == nullptr || !IsOfNode(*options.guard, arrival);
}

std::string_view RefusalOfOutsiders(const users::UserSet* known) {
  if (known == nullptr) {
    return "-DENIED NoKV: this gateway has not read the users from PD yet, so it serves only its "
           "own machine; try again later\r\n";
  }
  if (known->is_checking()) return {};
  const std::shared_ptr<const users::Account> account = known->Find("default");
  if (account != nullptr && !(account->user.is_enabled && account->user.needs_no_password)) {
    return {};
  }
  return "-DENIED NoKV: this server has no password yet, so it serves only its own machine; run "
         "`nokv auth enable`, or start it with --requirepass-file or --insecure\r\n";
}

void SendRefusal(Arrival& arrival, std::string_view reply) {
  if (arrival.tls == nullptr) {
    send(arrival.socket, reply.data(), reply.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  } else if (arrival.tls->Encrypt(reply).ok()) {
    arrival.tls->End(arrival.socket);
  }
  // Unread input would make close() reset the connection, and the reply could be lost.
  char dropped[4 << 10];
  recv(arrival.socket, dropped, sizeof(dropped), MSG_DONTWAIT);
}

void NoteCertificate(const ServerOptions& options, const Arrival& arrival,
                     command::Session& session) {
  if (options.guard == nullptr || options.guard->certificates == nullptr) return;
  if (const std::optional<tls::Identity> identity = CertificateOf(arrival)) {
    // A node is no user, even if a user has its name.
    if (!IsOfNode(*options.guard, arrival)) session.certificate_name = identity->common_name;
  }
  session.may_follow =
      options.guard->certificates->accepts_plain_text() || IsOfNode(*options.guard, arrival);
}

}  // namespace nokv::server
