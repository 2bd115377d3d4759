#include "ops/dashboard/cluster/dashboard.h"

#include "ops/text/text.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <optional>
#include <utility>

namespace nokv::dashboard {

// Answers may arrive on the poller's thread, so they are only put here.
class Dashboard::Mailbox {
 public:
  struct Content {
    bool is_asking = false;
    bool is_unimplemented = false;
    std::optional<Sample> sample = {};
  };

  explicit Mailbox(Clock& clock) : clock_(clock) {}

  void NoteCall() {
    MutexLock lock(mutex_);
    content_.is_asking = true;
  }

  void Put(absl::StatusOr<pd::v1::OverviewResponse> answer, bool is_of_older_leader) {
    MutexLock lock(mutex_);
    content_.is_asking = false;
    content_.is_unimplemented = !is_of_older_leader && absl::IsUnimplemented(answer.status());
    if (!answer.ok()) return;
    content_.sample = Sample{.at_ms = clock_.MonotonicNanos() / 1'000'000,
                             .overview = *std::move(answer),
                             .is_of_older_leader = is_of_older_leader};
  }

  Content Take() {
    MutexLock lock(mutex_);
    return std::exchange(content_, Content{.is_asking = content_.is_asking});
  }

 private:
  Clock& clock_;
  Mutex mutex_;
  Content content_ ABSL_GUARDED_BY(mutex_);
};

std::string UrlOf(const net::Address& http, std::string_view own_address, bool uses_tls) {
  const absl::StatusOr<net::Address> own = net::ParseAddress(own_address);
  const std::string& host = net::IsWildcard(http) && own.ok() ? own->host : http.host;
  return fmt::format("{}://{}/", uses_tls ? "https" : "http", net::ToText({host, http.port}));
}

Dashboard::Dashboard(Clock& clock, Calls calls, std::string url)
    : clock_(clock),
      calls_(std::move(calls)),
      url_(std::move(url)),
      mailbox_(std::make_shared<Mailbox>(clock)),
      site_("cluster.html",
            {{"cluster", [this](const site::Query&) { return ClusterJson(); }},
             {"history", [this](const site::Query& query) { return SeriesJson(query); }},
             {"heatmap", [this](const site::Query& query) { return HeatMapJson(query); }}}),
      history_(ReadClock(), url_) {
  history_.Tick(ReadClock(), calls_.members());
}

Now Dashboard::ReadClock() const {
  return {.monotonic_ms = clock_.MonotonicNanos() / 1'000'000, .wall_ms = clock_.WallMillis()};
}

void Dashboard::Tick() {
  Mailbox::Content mail = mailbox_->Take();
  const pd::v1::MembersResponse members = calls_.members();
  const Now now = ReadClock();
  uint64_t known_profile_id = 0;
  {
    MutexLock lock(mutex_);
    if (mail.sample) history_.Observe(*std::move(mail.sample));
    history_.Tick(now, members);
    known_profile_id = history_.known_profile_id();
  }
  if (mail.is_asking || members.cluster_id() == 0) return;
  if (!mail.is_unimplemented) {
    const uint64_t second = now.monotonic_ms / 1000;
    if (second != std::exchange(asked_second_, second)) Ask(members, known_profile_id);
    return;
  }
  pd::v1::StatusRequest request;
  request.set_cluster_id(members.cluster_id());
  mailbox_->NoteCall();
  calls_.status(std::move(request), [mailbox = mailbox_, term = members.term()](
                                        absl::StatusOr<pd::v1::StatusResponse> status) {
    if (!status.ok()) return mailbox->Put(status.status(), /*is_of_older_leader=*/true);
    pd::v1::OverviewResponse overview;
    overview.set_pd_process(term);  // It also changes with each leader.
    *overview.mutable_status() = *std::move(status);
    mailbox->Put(std::move(overview), /*is_of_older_leader=*/true);
  });
}

void Dashboard::Ask(const pd::v1::MembersResponse& members, uint64_t known_profile_id) {
  constexpr size_t kUrlBytesMax = 300;
  pd::v1::OverviewRequest request;
  request.set_cluster_id(members.cluster_id());
  request.set_known_profile_id(known_profile_id);
  if (url_.size() <= kUrlBytesMax) {
    request.mutable_page()->set_member_id(members.member_id());
    request.mutable_page()->set_url(url_);
  }
  mailbox_->NoteCall();
  calls_.overview(std::move(request),
                  [mailbox = mailbox_](absl::StatusOr<pd::v1::OverviewResponse> answer) {
                    mailbox->Put(std::move(answer), /*is_of_older_leader=*/false);
                  });
}

absl::StatusOr<nlohmann::ordered_json> Dashboard::ClusterJson() {
  MutexLock lock(mutex_);
  return history_.ClusterJson(ReadClock());
}

absl::StatusOr<nlohmann::ordered_json> Dashboard::SeriesJson(const site::Query& query) {
  ASSIGN_OR_RETURN(const int minutes, site::MinutesOf(query));
  MutexLock lock(mutex_);
  return history_.SeriesJson(ReadClock(), minutes);
}

absl::StatusOr<nlohmann::ordered_json> Dashboard::HeatMapJson(const site::Query& query) {
  ASSIGN_OR_RETURN(const int minutes, site::MinutesOf(query));
  const auto name = query.find("metric");
  const std::optional<Metric> metric =
      name == query.end() ? Metric::kWrites : MetricNamed(name->second);
  if (!metric) {
    return InvalidArgumentError("metric is \"{}\"; give reads, writes or size",
                                cli::Escape(name->second));
  }
  MutexLock lock(mutex_);
  return history_.HeatMapJson(*metric, minutes);
}

}  // namespace nokv::dashboard
