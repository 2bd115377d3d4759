#include "lib/net/grpc/connect.h"

#include "engine/base/clock.h"
#include "lib/net/grpc/name_cache.h"
#include "lib/net/socket/socket.h"

#include <fmt/ranges.h>
#include <grpc/support/time.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <grpcpp/channel.h>
#include <poll.h>
#include <utility>
#include <vector>

namespace nokv::net {
namespace {

constexpr int kConnectSliceMillis = 25;  // The longest wait without a look at the deadline.
constexpr uint64_t kSynIntervalNanos = 100'000'000;
constexpr std::string_view kUnreachable = "cannot connect: ";

using IsOver = std::function<bool()>;

// Sockets that are connecting to the addresses of one server.
class SocketRace {
 public:
  // Replaces the second socket to `ip`. The first goes on, because a slow network needs longer.
  void Add(const std::string& ip, uint16_t port) {
    const auto has_ip = [&ip](const Runner& runner) { return runner.ip == ip; };
    std::erase_if(runners_,
                  [&](const Runner& runner) { return has_ip(runner) && !runner.is_first; });
    absl::StatusOr<Descriptor> socket = BeginToConnect({.host = ip, .port = port});
    if (!socket.ok()) return Fail(ip, socket.status());
    const bool is_first = std::none_of(runners_.begin(), runners_.end(), has_ip);
    runners_.push_back({.ip = ip, .socket = *std::move(socket), .is_first = is_first});
  }

  // Returns an address that has accepted, "" if none has yet, or an error if all have failed.
  absl::StatusOr<std::string> Wait() {
    if (runners_.empty()) return failure_;
    std::vector<pollfd> events;
    for (const Runner& runner : runners_) {
      events.push_back({.fd = runner.socket.number(), .events = POLLOUT, .revents = 0});
    }
    poll(events.data(), events.size(), kConnectSliceMillis);
    for (size_t i = 0; i < events.size(); ++i) {
      if (events[i].revents == 0) continue;
      std::string ip = runners_[i].ip;
      const absl::Status outcome = OutcomeOfConnect(runners_[i].socket.number());
      if (outcome.ok()) return ip;
      Fail(ip, outcome);
      return Wait();
    }
    return std::string();
  }

  bool is_empty() const { return runners_.empty(); }

 private:
  struct Runner {
    std::string ip;
    Descriptor socket;
    bool is_first = false;
  };

  void Fail(const std::string& ip, const absl::Status& failure) {
    failure_ = failure;
    std::erase_if(runners_, [&ip](const Runner& runner) { return runner.ip == ip; });
  }

  std::vector<Runner> runners_;
  absl::Status failure_;
};

// gRPC tries the others if the handshake with `first` fails. A target has only one family, so IPv4
// addresses are mapped to IPv6. gRPC maps them back on a machine without IPv6.
std::string TargetOfIps(const std::string& first, IpAddresses ips, uint16_t port) {
  std::erase(ips, first);
  ips.insert(ips.begin(), first);
  const bool are_all_v4 = std::none_of(ips.begin(), ips.end(), IsIpv6);
  for (std::string& ip : ips) {
    if (const size_t zone = ip.find('%'); zone != std::string::npos) ip.insert(zone + 1, "25");
    if (!are_all_v4) ip = fmt::format("[{}{}]", IsIpv6(ip) ? "" : "::ffff:", ip);
    ip += fmt::format(":{}", port);
  }
  return fmt::format("{}:{}", are_all_v4 ? "ipv4" : "ipv6", fmt::join(ips, ","));
}

absl::StatusOr<std::string> FindTarget(const Address& server, const IsOver& is_over) {
  SocketRace race;
  IpAddresses ips;
  uint64_t next_syn_nanos = 0;
  do {
    if (SystemClock().MonotonicNanos() >= next_syn_nanos) {
      ASSIGN_OR_RETURN(
          ips, NameCache::OfProcess().Find(server.host, absl::Milliseconds(kConnectSliceMillis)));
      if (ips.empty() && race.is_empty()) continue;
      for (const std::string& ip : ips) race.Add(ip, server.port);
      next_syn_nanos = SystemClock().MonotonicNanos() + kSynIntervalNanos;
    }
    ASSIGN_OR_RETURN(const std::string winner, race.Wait());
    if (!winner.empty()) return TargetOfIps(winner, ips, server.port);
  } while (!is_over());
  return absl::DeadlineExceededError(race.is_empty() ? "the name server does not answer"
                                                     : "the address does not answer");
}

Connected AwaitHandshake(std::shared_ptr<grpc::Channel> channel, const IsOver& is_over) {
  bool has_begun = false;
  const uint64_t begun_nanos = SystemClock().MonotonicNanos();
  while (true) {
    const grpc_connectivity_state state = channel->GetState(/*try_to_connect=*/!has_begun);
    if (state == GRPC_CHANNEL_READY) return channel;
    const bool has_failed =
        state != GRPC_CHANNEL_CONNECTING && (state != GRPC_CHANNEL_IDLE || has_begun);
    // gRPC has the same time limit, but its coarser clock may reach it first.
    const absl::Duration waited = absl::Nanoseconds(SystemClock().MonotonicNanos() - begun_nanos);
    if (is_over() || (has_failed && waited > kConnectTimeMax * 0.9)) {
      return absl::DeadlineExceededError("the server does not answer the handshake");
    }
    if (has_failed) {
      return UnavailableError("the connection has failed before the end of its handshake");
    }
    has_begun = state == GRPC_CHANNEL_CONNECTING;
    channel->WaitForStateChange(state, gpr_time_from_millis(kConnectSliceMillis, GPR_TIMESPAN));
  }
}

// Takes HOST:PORT and dns:///HOST:PORT. Returns nothing for gRPC's other targets.
std::optional<Address> ServerOfTarget(std::string_view target) {
  constexpr std::string_view kScheme = "dns:///";
  if (target.starts_with(kScheme)) target.remove_prefix(kScheme.size());
  const AddressParts parts = SplitAddress(target);
  const std::optional<uint16_t> port = ParsePort(parts.port.value_or(""));
  if (!port || (!parts.has_brackets && parts.host.find_first_of(":/") != std::string_view::npos)) {
    return std::nullopt;
  }
  return Address{.host = std::string(parts.host), .port = *port};
}

bool HasUserChosenResolver() {
  const char* const resolver = std::getenv("GRPC_DNS_RESOLVER");
  return resolver != nullptr && *resolver != '\0';
}

}  // namespace

Connected Connect(const std::string& address, const ChannelOptions& options, absl::Duration timeout,
                  const std::atomic<bool>* is_cancelled) {
  const IsOver is_over = [&, begun_nanos = SystemClock().MonotonicNanos()] {
    return (is_cancelled != nullptr && is_cancelled->load()) ||
           absl::Nanoseconds(SystemClock().MonotonicNanos() - begun_nanos) >= timeout;
  };
  const std::optional<Address> server = ServerOfTarget(address);
  if (!server || (HasUserChosenResolver() && !IsIpAddress(server->host))) {
    return AwaitHandshake(NewChannel(address, options), is_over);
  }
  const absl::StatusOr<std::string> target = FindTarget(*server, is_over);
  if (absl::IsDeadlineExceeded(target.status())) return target.status();
  if (!target.ok())
    return UnavailableError("{}{}", kUnreachable, StdView(target.status().message()));
  ChannelOptions named = options;
  named.authority = address.substr(address.rfind('/') + 1);
  return AwaitHandshake(NewChannel(*target, named), is_over);
}

bool IsUnreachable(const absl::Status& failure) {
  return StdView(failure.message()).starts_with(kUnreachable);
}

}  // namespace nokv::net
