#include "lib/net/socket/resolver.h"

#include "lib/net/socket/detached_thread.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <future>
#include <memory>
#include <netdb.h>
#include <resolv.h>
#include <unistd.h>

namespace nokv::net {
namespace {

constexpr size_t kIpsOfNameMax = 16;

bool EndsWithSearchDomain(std::string_view host) {
  for (const char* const listed : _res.dnsrch) {
    if (listed == nullptr) break;
    std::string suffix = std::string(".") + listed;
    if (suffix.ends_with('.')) suffix.pop_back();
    if (host.ends_with(suffix)) return true;
  }
  return false;
}

absl::StatusOr<std::vector<SocketAddress>> Resolve(const std::string& host, const std::string& port,
                                                   int flags) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* first = nullptr;
  if (const int error = getaddrinfo(host.c_str(), port.c_str(), &hints, &first)) {
    const bool is_unknown = error == EAI_NONAME || error == EAI_NODATA;
    return absl::Status(is_unknown ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable,
                        gai_strerror(error));
  }
  std::vector<SocketAddress> addresses;
  for (const addrinfo* next = first; next != nullptr; next = next->ai_next) {
    addresses.push_back({.size = next->ai_addrlen});
    std::memcpy(&addresses.back().storage, next->ai_addr, next->ai_addrlen);
  }
  freeaddrinfo(first);
  return addresses;
}

}  // namespace

absl::StatusOr<SocketAddress> SocketAddress::Of(const Address& ip) {
  ASSIGN_OR_RETURN(const auto found, Resolve(ip.host, std::to_string(ip.port), AI_NUMERICHOST));
  return found.front();
}

Address SocketAddress::ToAddress() const {
  char host[NI_MAXHOST] = "?";
  char port[NI_MAXSERV] = "";
  getnameinfo(reinterpret_cast<const sockaddr*>(&storage), size, host, sizeof(host), port,
              sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV);
  return {.host = host, .port = ParsePort(port).value_or(0)};
}

bool IsIpAddress(const std::string& host) { return SocketAddress::Of({.host = host}).ok(); }

// Appends no search domain to a name that already ends with one. A pod's search list includes the
// domains of its node, which a server outside the cluster must answer. A final dot would also end
// the search, but /etc/hosts doesn't match such a name. Each thread has its own `_res`.
absl::StatusOr<IpAddresses> LookUpIps(const std::string& host) {
  const bool is_complete = !IsIpAddress(host) && res_init() == 0 && EndsWithSearchDomain(host);
  const auto searching = is_complete ? _res.options & (RES_DNSRCH | RES_DEFNAMES) : 0;
  _res.options &= ~searching;
  const absl::StatusOr<std::vector<SocketAddress>> found = Resolve(host, "0", /*flags=*/0);
  _res.options |= searching;
  RETURN_IF_ERROR(found.status());
  IpAddresses ips;
  for (const SocketAddress& address : *found) {
    const std::string ip = address.ToAddress().host;
    if (ips.size() < kIpsOfNameMax && std::count(ips.begin(), ips.end(), ip) == 0) {
      ips.push_back(ip);
    }
  }
  return ips;
}

absl::StatusOr<IpAddresses> LookUpIpsWithin(const std::string& host, absl::Duration timeout) {
  if (IsIpAddress(host)) return IpAddresses{host};
  const auto answer = std::make_shared<std::promise<absl::StatusOr<IpAddresses>>>();
  auto found = answer->get_future();
  const auto look_up = [answer, host] { answer->set_value(LookUpIps(host)); };
  if (!RunDetached(look_up).ok()) look_up();  // `nokv doctor` must work at the limit of threads.
  if (found.wait_for(absl::ToChronoNanoseconds(timeout)) == std::future_status::ready) {
    return found.get();
  }
  return UnavailableError("the name server gives no answer in time");
}

std::string NameOfThisMachine() {
  std::array<char, 256> bytes{};
  if (::gethostname(bytes.data(), bytes.size() - 1) != 0 || bytes[0] == '\0') return "localhost";
  std::string name = bytes.data();
  std::replace_if(
      name.begin(), name.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return name;
}

std::optional<uint16_t> LookUpPort(const std::string& service) {
  const auto found = Resolve("0.0.0.0", service, AI_NUMERICHOST);
  if (!found.ok()) return std::nullopt;
  return found->front().ToAddress().port;
}

}  // namespace nokv::net
