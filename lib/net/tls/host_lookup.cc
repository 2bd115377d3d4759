#include "lib/net/tls/host_lookup.h"

#include <netdb.h>
#include <resolv.h>
#include <string_view>

namespace nokv::tls {
namespace {

bool EndsWithSearchDomain(std::string_view host) {
  for (const char* const listed : _res.dnsrch) {
    if (listed == nullptr) break;
    std::string suffix = std::string(".") + listed;
    if (suffix.ends_with('.')) suffix.pop_back();
    if (host.ends_with(suffix)) return true;
  }
  return false;
}

}  // namespace

// Each thread has its own `_res`. A final dot would also end the search, but /etc/hosts doesn't
// match such a name.
int GetAddressInfo(const std::string& host, const std::string& port, const addrinfo& hints,
                   addrinfo** found) {
  const bool is_complete =
      (hints.ai_flags & AI_NUMERICHOST) == 0 && res_init() == 0 && EndsWithSearchDomain(host);
  const auto searching = is_complete ? _res.options & (RES_DNSRCH | RES_DEFNAMES) : 0;
  _res.options &= ~searching;
  const int error = getaddrinfo(host.c_str(), port.c_str(), &hints, found);
  _res.options |= searching;
  return error;
}

}  // namespace nokv::tls
