// The dashboard of one member of PD. It asks the leader for an overview each second, and answers
// HTTP requests from its own memory.
//
// Thread-safety: safe, but call Tick() on one thread only. An answer of the leader may arrive after
// the destructor has run.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "lib/net/http/http.h"
#include "lib/net/socket/address.h"
#include "ops/dashboard/cluster/history.h"
#include "ops/dashboard/site/site.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::dashboard {

// The calls of the member. An answer may come on any thread, also inside the call, or never.
struct Calls {
  template <typename Response>
  using Done = std::function<void(absl::StatusOr<Response>)>;

  std::function<pd::v1::MembersResponse()> members;
  std::function<void(pd::v1::OverviewRequest, Done<pd::v1::OverviewResponse>)> overview;
  std::function<void(pd::v1::StatusRequest, Done<pd::v1::StatusResponse>)> status;
};

// Returns the URL of the dashboard at `http`. A wildcard is replaced by the host of `own_address`.
std::string UrlOf(const net::Address& http, std::string_view own_address, bool uses_tls);

class Dashboard {
 public:
  static constexpr absl::Duration kTickInterval = absl::Milliseconds(250);

  // `clock` must outlive all answers.
  Dashboard(Clock& clock, Calls calls, std::string url);

  // Takes in the leader's answer, and asks again when it is time. Call it every kTickInterval, on a
  // thread that may wait for an HTTP request.
  void Tick();

  daemon::HttpResponse Answer(const daemon::HttpRequest& request) const {
    return site_.Answer(request);
  }

 private:
  class Mailbox;

  Now ReadClock() const;
  void Ask(const pd::v1::MembersResponse& members, uint64_t known_profile_id);
  absl::StatusOr<nlohmann::ordered_json> ClusterJson();
  absl::StatusOr<nlohmann::ordered_json> SeriesJson(const site::Query& query);
  absl::StatusOr<nlohmann::ordered_json> HeatMapJson(const site::Query& query);

  Clock& clock_;
  const Calls calls_;
  const std::string url_;
  const std::shared_ptr<Mailbox> mailbox_;
  const site::Site site_;
  uint64_t asked_second_ = 0;

  Mutex mutex_;
  History history_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::dashboard
