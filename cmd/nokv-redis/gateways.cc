#include "cmd/nokv-redis/gateways.h"

#include "cmd/nokv-redis/heartbeat.h"
#include "cmd/nokv-redis/process_figures.h"
#include "cmd/nokv-redis/watch.h"
#include "engine/base/periodic_call.h"
#include "engine/base/random.h"
#include "engine/base/retry.h"
#include "gateway/backend/format_record.h"
#include "gateway/cluster/context.h"
#include "gateway/cluster/due_hash_search.h"
#include "gateway/cluster/expired_keys.h"
#include "gateway/cluster/gateway_list.h"
#include "gateway/cluster/shared/stored_scripts.h"
#include "lib/net/socket/resolver.h"
#include "lib/net/socket/socket.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace nokv::redis {
namespace {

constexpr absl::Duration kPeriod = absl::Seconds(1);
constexpr absl::Duration kNewcomerPeriod = absl::Milliseconds(100);
constexpr absl::Duration kExpiryPeriod = absl::Milliseconds(200);
constexpr absl::Duration kFirstListPause = absl::Milliseconds(10);
constexpr absl::Duration kFirstListWaitMax = absl::Milliseconds(500);

// Returns the IP address that this machine uses to reach `address`. Sends nothing to `address`.
std::optional<std::string> OwnAddressTowards(const std::string& address) {
  const absl::StatusOr<net::Address> parsed = net::ParseAddress(address);
  if (!parsed.ok()) return std::nullopt;
  const absl::StatusOr<net::IpAddresses> ips = net::LookUpIps(parsed->host);
  if (!ips.ok()) return std::nullopt;
  const absl::StatusOr<std::string> own = net::OwnIpTowards({ips->front(), parsed->port});
  return own.ok() ? std::optional(*own) : std::nullopt;
}

// Regularly tells the server which other gateways there are, and which keys have expired.
class Gateways {
 public:
  Gateways(const ClusterParts& parts, server::Server& server, command::Host& host)
      : connection_(parts.connection),
        settings_(parts.settings),
        backend_(parts.backend),
        directory_(parts.directory),
        readiness_(parts.readiness),
        health_(parts.health),
        server_(server),
        host_(host),
        service_(host.membership.own().service),
        expired_(connection_.client(), connection_.executor()),
        watch_(std::in_place, [this](const auto&) { return LookIfDue(); }),
        expiry_watch_(std::in_place,
                      [this](const auto& is_stopping) { return ReportExpired(is_stopping); }),
        script_sweep_(std::in_place, [this](const auto&) { return SweepScripts(); }),
        hash_watch_(std::in_place,
                    [this](const auto& is_stopping) { return ReportDueHashes(is_stopping); }) {}

  ~Gateways() {
    hash_watch_.reset();
    script_sweep_.reset();
    expiry_watch_.reset();
    watch_.reset();
    if (heartbeat_) heartbeat_->Leave();
    if (has_list_) StoreSeniority();
    if (list_) list_->Leave();
  }

  Gateways(const Gateways&) = delete;
  Gateways& operator=(const Gateways&) = delete;

  // Gives up after kFirstListWaitMax, because a gateway also serves while its cluster is down.
  void AwaitFirstList() const {
    Retry retry(SystemClock(), {.pause = kFirstListPause, .timeout = kFirstListWaitMax});
    retry.Until([this] { return has_list_.load(); });
  }

 private:
  // A new gateway holds its clients back until this one has found its record.
  absl::Duration LookIfDue() {
    const bool is_wanted = host_.peers.wants_list.exchange(false);
    if (!is_wanted && SystemClock().MonotonicNanos() < next_look_nanos_) return kNewcomerPeriod;
    const absl::Duration pause = Look();
    next_look_nanos_ = SystemClock().MonotonicNanos() + cluster::Nanos(pause);
    return std::min(pause, kNewcomerPeriod);
  }

  // Returns the next pause. Other checks report a cluster that can't be reached.
  absl::Duration Look() {
    host_.impairment = command::ImpairmentOf(health_.faults());
    if (!list_ && !Begin()) return kPeriod;
    absl::StatusOr<std::vector<cluster::GatewayRecord>> others = list_->Meet();
    host_.peers.lacks_space = absl::IsResourceExhausted(others.status());
    // Until the first list, commands can't write the newest format. So don't wait a whole period.
    if (!others.ok()) return has_list_ ? kPeriod : 5 * kFirstListPause;
    backend_.set_format_max(list_->CommonFormat());
    host_.peers.NoteScriptEpoch(list_->script_epoch());
    host_.peers.seniority.Merge(list_->Seniority(service_));
    sweeps_fields_ = std::ranges::none_of(*others, [this](const cluster::GatewayRecord& other) {
      return other.is_there && other.format_max >= backend::kFormatWithExpiringFields &&
             other.id < host_.peers.gateway_id;
    });
    WarnOfOlderGateways(*others);
    std::vector<server::PeerGateway> peers;
    for (const cluster::GatewayRecord& other : *others) {
      const absl::StatusOr<net::Address> address = net::ParseAddress(other.address);
      if (!address.ok()) continue;
      const bool has_other_machine =
          !other.machine.empty() && !machine_.empty() && other.machine != machine_;
      peers.push_back({.id = other.id,
                       .address = *address,
                       .token = other.token,
                       .is_registered = other.is_there,
                       .renewals = other.renewals,
                       .is_elsewhere = has_other_machine && net::IsLoopbackIp(address->host)});
    }
    server_.SetPeers(std::move(peers), own_host_);
    has_list_ = true;
    StoreSeniority();
    return kPeriod;
  }

  // A client can outlive all gateways. The next look corrects a failed or overwritten record.
  void StoreSeniority() {
    std::string order = host_.peers.seniority.Encode();
    if (order == list_->Seniority(service_)) return;
    list_->StoreSeniority(service_, std::move(order)).IgnoreError();
  }

  absl::Duration SweepScripts() {
    const uint64_t epoch = host_.peers.script_epoch;
    if (epoch <= swept_epoch_) return kPeriod;
    client::BlockingClient client(connection_.client(), connection_.executor());
    const absl::StatusOr<bool> has_more = cluster::RemoveScriptsBefore(client, epoch);
    if (!has_more.value_or(true)) swept_epoch_ = epoch;
    return has_more.value_or(false) ? kExpiryPeriod : kPeriod;
  }

  void WarnOfOlderGateways(const std::vector<cluster::GatewayRecord>& others) {
    const std::shared_ptr<const users::UserSet> known = directory_.Current();
    if (known == nullptr || known->accounts().empty()) return;
    std::set<uint64_t> older;
    for (const cluster::GatewayRecord& other : others) {
      if (other.knows_users || !other.is_there) continue;
      older.insert(other.id);
      if (older_.contains(other.id)) continue;
      spdlog::warn(
          "the gateway at {} runs an older program, which ignores users and their permissions; "
          "upgrade it",
          users::Quoted(other.address));
    }
    older_ = std::move(older);
  }

  // Reports expired keys. After a failure, a later call reports them.
  absl::Duration ReportExpired(const std::function<bool()>& is_stopping) {
    server::ExpiredInbox& inbox = server_.expired_keys();
    bool has_more = true;
    while (has_more && inbox.is_wanted() && !inbox.is_full() && !is_stopping()) {
      const absl::StatusOr<cluster::ExpiredPage> page = expired_.Take();
      if (!page.ok()) break;
      has_more = page->has_more;
      std::vector<server::ExpiredKey> reported;
      for (const backend::DecodedKey& key : page->keys) reported.push_back({key.database, key.key});
      inbox.Add(std::move(reported));
    }
    return kExpiryPeriod;
  }

  absl::Duration ReportDueHashes(const std::function<bool()>& is_stopping) {
    server::ExpiredInbox& inbox = server_.due_hashes();
    absl::Duration pause = inbox.is_wanted() ? kExpiryPeriod : kPeriod;
    while (sweeps_fields_ && !inbox.is_full() && !is_stopping()) {
      const absl::StatusOr<cluster::DueHashPage> page = due_hashes_.Next();
      if (!page.ok()) return kPeriod;
      for (const cluster::DueHashPage::Hash& hash : page->hashes) {
        inbox.Add({{hash.key.database, hash.key.key, hash.ended_fields}});
        pause = kExpiryPeriod;
      }
      if (!page->has_more) break;
    }
    return pause;
  }

  // Returns false if this gateway's own address isn't known yet.
  bool Begin() {
    net::Address own{.host = settings_.address.host, .port = server_.port()};
    // The name of a PD whose container is down may not resolve.
    for (const std::string& pd : net::SplitAddressList(settings_.cluster->pd_address)) {
      if (machine_.empty()) machine_ = OwnAddressTowards(pd).value_or("");
    }
    if (net::IsWildcard(own)) {
      if (machine_.empty()) return false;
      own.host = machine_;
    }
    own_host_ = own.host;
    list_.emplace(connection_.client(), connection_.executor(), SystemClock(),
                  cluster::GatewayRecord{.id = host_.peers.gateway_id,
                                         .address = net::ToText(own),
                                         .token = host_.peers.token,
                                         .format_max = backend::kNewestFormat,
                                         .knows_users = true,
                                         .machine = machine_});
    own = settings_.advertised_address.value_or(own);
    heartbeat_.emplace(connection_.pd(), net::ToText(own), host_, readiness_, health_);
    return true;
  }

  client::Connection& connection_;
  const Settings& settings_;
  cluster::ClusterBackend& backend_;
  const users::Directory& directory_;
  const Watch& readiness_;
  const GatewayHealth& health_;
  server::Server& server_;
  command::Host& host_;
  const std::string service_;
  uint64_t swept_epoch_ = 1;  // No scripts of earlier epochs are left.
  std::string own_host_;      // Where the other gateways reach this one.
  std::string machine_;       // See GatewayRecord.
  uint64_t next_look_nanos_ = 0;
  std::optional<cluster::GatewayList> list_;
  std::optional<Heartbeat> heartbeat_;
  std::set<uint64_t> older_;  // The log has named these gateways.
  std::atomic<bool> has_list_ = false;
  cluster::ExpiredKeys expired_;
  cluster::DueHashSearch due_hashes_{connection_.client(), connection_.executor()};
  // Only the gateway with the lowest ID removes expired fields, because several would conflict.
  std::atomic<bool> sweeps_fields_ = false;
  // These must be the last members, because their threads use the others.
  std::optional<PeriodicCall> watch_;
  std::optional<PeriodicCall> expiry_watch_;
  std::optional<PeriodicCall> script_sweep_;
  std::optional<PeriodicCall> hash_watch_;
};

}  // namespace

std::shared_ptr<void> JoinGateways(const ClusterParts& parts, server::Server& server,
                                   command::Host& host) {
  host.peers.token = NewRunId();
  host.peers.gateway_id = EntropySeed();
  auto gateways = std::make_shared<Gateways>(parts, server, host);
  gateways->AwaitFirstList();
  return gateways;
}

}  // namespace nokv::redis
