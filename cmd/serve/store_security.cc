#include "cmd/serve/store_security.h"

#include "pd/client/pd_user_store.h"

#include <spdlog/spdlog.h>

namespace nokv::serve {
namespace {

meta::v1::TlsMode TlsModeToProto(tls::Mode mode) {
  switch (mode) {
    case tls::Mode::kAccept:
      return meta::v1::TLS_MODE_ACCEPT;
    case tls::Mode::kPrefer:
      return meta::v1::TLS_MODE_PREFER;
    case tls::Mode::kRequire:
      break;
  }
  return meta::v1::TLS_MODE_REQUIRE;
}

}  // namespace

bool StoreSecurity::requires_tls() const {
  return guard()->certificates != nullptr && !guard()->certificates->accepts_plain_text();
}

void StoreSecurity::WatchUsers(pd::PdClient& pd, Clock& clock) {
  // Users don't count before a process requires TLS. PD's absence has a log line of its own.
  const auto level = requires_tls() ? spdlog::level::warn : spdlog::level::debug;
  watch_.emplace(pd::NewPdUserStore(pd, guard()->directory), NewThreadPool(1), clock,
                 [level](const std::string& line) { spdlog::log(level, "{}", line); });
  watch_->Refresh();
}

meta::v1::ProcessSecurity StoreSecurity::Describe() const {
  meta::v1::ProcessSecurity state;
  state.set_listens_beyond_loopback(security_->listens_beyond_loopback());
  if (const auto users = guard()->directory.Current()) state.set_users_version(users->version());
  if (const auto& certificates = guard()->certificates) {
    state.set_tls_mode(TlsModeToProto(certificates->settings().mode));
    const std::shared_ptr<const tls::Material> material = certificates->Current();
    state.set_certificate_start_ms(material->certificate_start_ms);
    state.set_certificate_expiry_ms(material->certificate_expiry_ms);
  }
  return state;
}

void StoreSecurity::AddProblems(std::vector<daemon::Problem>& problems,
                                std::vector<daemon::Problem>& notices) const {
  if (!requires_tls()) return;
  // UserSet::Closed() is the only set that checks without any user.
  const std::shared_ptr<const users::UserSet> users = guard()->directory.Current();
  if (users == nullptr || (users->is_checking() && users->accounts().empty())) {
    problems.push_back(
        {.text = "this store has not got the users from PD, so it admits no client"});
  } else if (std::optional<daemon::Problem> stale = watch_->problem()) {
    notices.push_back(*std::move(stale));
  }
}

std::vector<std::string> StoreSecurity::ForEverybody(std::vector<std::string> alarms) const {
  if (alarms.empty() || !requires_tls()) return alarms;
  return {
      "this store has an alarm, for example because it copies regions; its log has the details"};
}

}  // namespace nokv::serve
