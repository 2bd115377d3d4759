#include "gateway/server/server.h"

#include "gateway/command/access/sessions.h"
#include "gateway/command/arguments.h"
#include "gateway/server/tls/admission.h"
#include "lib/auth/authn/guard.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace nokv::server {
namespace {

constexpr uint64_t kListenerId = UINT64_MAX;
constexpr uint64_t kWakerId = UINT64_MAX - 1;
constexpr uint64_t kPeersId = UINT64_MAX - 2;
constexpr size_t kEventsPerPoll = 512;
constexpr int kAcceptsPerPoll = 64;  // Limits how long new clients delay connected ones.
constexpr uint64_t kLeaveMs = 1000;
constexpr uint64_t kDrainMs = 2000;
constexpr uint64_t kRefusalPeriodNanos = 60'000'000'000;  // Between two log lines about refusals.

constexpr uint32_t kClientEvents = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> Server::Create(const net::Address& address,
                                                       const ServerOptions& options,
                                                       command::Host& host,
                                                       backend::Backend& backend, Log log) {
  std::unique_ptr<Server> server(new Server(options, host, backend, std::move(log)));
  RETURN_IF_ERROR(server->Open(address));
  return server;
}

Server::Server(const ServerOptions& options, command::Host& host, backend::Backend& backend,
               Log log)
    : options_(options),
      host_(host),
      backend_(backend),
      log_(std::move(log)),
      wakeups_(host, ready_, [this](uint64_t id) { QueueIfConnected(id); }),
      peers_(host, receipts_, options.guard == nullptr ? nullptr : options.guard->certificates,
             log_),
      announcer_(host.membership, host.messages.outbox),
      transfers_([this] { Wake(); }),
      exports_(host, backend, log_, [this] { Wake(); }),
      user_work_(host, options,
                 {.log = log_,
                  .wake = [this] { Wake(); },
                  .queue = [this](uint64_t id) { QueueIfConnected(id); }}) {
  outsider_refusal_ = RefusalOfOutsiders(host_.access.user_set.get());
  host_.clients.start_transfer = [this](uint64_t client,
                                        std::shared_ptr<command::Transfer> transfer) {
    transfers_.Start(client, std::move(transfer));
  };
}

Server::~Server() {
  transfers_.Stop();  // Their threads use `waker_`.
  user_work_.Stop();
  exports_.Stop();
  handshakes_.reset();
  backend_.SetWaker({});
  host_.clients.start_transfer = {};
  host_.clients.sessions.clear();
  host_.clients.waiters = {};
  host_.messages.subscriptions.Clear();
  host_.messages.sentinel_subscriptions.Clear();
  host_.messages.tracking = {};
  host_.clients.pause = {};
  host_.clients.monitors.clear();
  for (const int descriptor : {poller_, waker_, spare_descriptor_}) {
    if (descriptor >= 0) close(descriptor);
  }
}

absl::Status Server::Open(const net::Address& address) {
  ASSIGN_OR_RETURN(port_, ports_.Listen(command::Endpoint::kData, address, "--addr"));
  host_.process.port = port();
  if (processors_ > 1) sender_ = std::make_unique<ReplySender>();
  spare_descriptor_ = open("/dev/null", O_RDONLY | O_CLOEXEC);
  poller_ = epoll_create1(EPOLL_CLOEXEC);
  if (poller_ < 0) return ErrnoStatus(errno, "cannot create", "an epoll instance");
  waker_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (waker_ < 0) return ErrnoStatus(errno, "cannot create", "an eventfd");
  backend_.SetWaker([this] { Wake(); });
  if (options_.guard != nullptr && options_.guard->certificates != nullptr) {
    ASSIGN_OR_RETURN(handshakes_, Handshakes::Start(options_, host_.clock, [this] { Wake(); }));
  }
  RETURN_IF_ERROR(Register(ports_.poller(), kListenerId, EPOLLIN));
  RETURN_IF_ERROR(peers_.Open());
  RETURN_IF_ERROR(Register(peers_.poller(), kPeersId, EPOLLIN));
  return Register(waker_, kWakerId, EPOLLIN);
}

absl::Status Server::Register(int descriptor, uint64_t id, uint32_t events) {
  epoll_event event{};
  event.events = events;
  event.data.u64 = id;
  if (epoll_ctl(poller_, EPOLL_CTL_ADD, descriptor, &event) == 0) return absl::OkStatus();
  return ErrnoStatus(errno, "cannot poll", ToText(net::PeerAddressOf(descriptor)));
}

void Server::Stop() {
  is_stopping_.store(true);
  Wake();
}

void Server::Wake() {
  const uint64_t one = 1;
  // write() fails only when the counter is full, and then the loop wakes up anyway.
  [[maybe_unused]] const ssize_t written = write(waker_, &one, sizeof(one));
}

absl::Status Server::Run() {
  loop_thread_ = std::this_thread::get_id();
  shared_calls_.emplace(options_);
  peers_.Maintain();  // The first clients should already be told about the other gateways.
  while (!is_stopping_.load()) RETURN_IF_ERROR(ServeOnce());
  RETURN_IF_ERROR(SendClientsAway());
  ports_.Close();
  handshakes_.reset();
  exports_.Stop();
  while (!open_.empty() || field_sweep_.is_open()) {
    RETURN_IF_ERROR(PollWhileStopping());
    FinishBatches();
  }
  const uint64_t deadline_ms = host_.now_ms() + kDrainMs;
  while (!FlushAll() && host_.now_ms() < deadline_ms) {
    RETURN_IF_ERROR(PollWhileStopping());
  }
  // The process may need seconds to end. Its clients must not wait for that.
  for (const auto& [id, connection] : connections_) connection->EndOutput();
  return absl::OkStatus();
}

// The other gateways wait for confirmations until this one has closed its connections.
absl::Status Server::PollWhileStopping() {
  RETURN_IF_ERROR(Poll(static_cast<int>(kUpkeepPeriodMs)));
  if (!open_.empty() && !backend_.may_overlap()) return absl::OkStatus();
  peers_.Maintain();
  if (has_peer_events_) HandlePeers();
  return absl::OkStatus();
}

absl::Status Server::ServeOnce() {
  if (turns_.has_waiters()) QueueClientsInTurn();
  RETURN_IF_ERROR(Poll(PollTimeoutMs()));
  // StartBatches() finishes batches too. Then a cluster knows the new commands when it goes on.
  const bool finishes_later = backend_.may_overlap() && !ready_.empty() && MayStartBatch();
  if (!finishes_later) FinishBatches();
  if (!open_.empty() && !backend_.may_overlap()) return absl::OkStatus();
  if (has_peer_events_) HandlePeers();
  Announce();
  if (!transfers_.empty()) FinishTransfers();
  exports_.Advance();
  user_work_.Advance();
  TellVersions();
  if (options_.needs_password_for_others) JudgeOutsiders();
  if (host_.config.idle_timeout_ms != 0) KillIdleClients();
  if (!host_.clients.killed.empty()) DropKilledClients();
  wakeups_.WakeBetweenBatches();
  if (host_.clients.pause.held() > 0) ReleaseHeldClients();
  if (MayStartBatch() && (!ready_.empty() || IsUpkeepDue())) {
    StartBatches();
  } else if (finishes_later) {
    FinishBatches();
  }
  return absl::OkStatus();
}

// Keeps serving while clients learn of another gateway: from `+switch-master`, or from MOVED. The
// others learn of it when their connections end. By then no gateway names this one.
absl::Status Server::SendClientsAway() {
  command::GatewayMembership& membership = host_.membership;
  membership.Leave();
  if (open_.empty() || backend_.may_overlap()) Announce();
  const uint64_t deadline_ms = host_.now_ms() + kLeaveMs;
  while (!membership.master().is_leaving && connections_.size() > followers_.size() &&
         host_.now_ms() < deadline_ms) {
    RETURN_IF_ERROR(ServeOnce());
  }
  return absl::OkStatus();
}

// Returns true if the sockets have taken all output.
bool Server::FlushAll() {
  bool is_sent = true;
  for (const auto& [id, connection] : connections_) {
    connection->Flush();
    is_sent &= connection->unsent_bytes() == 0;
  }
  return is_sent;
}

int Server::PollTimeoutMs() const {
  const bool has_released = host_.clients.pause.held() > 0 && !host_.clients.pause.is_on();
  const bool has_input = !ready_.empty() || host_.clients.waiters.has_woken() || has_released ||
                         key_polls_.HasHints(host_.clients.waiters);
  if ((has_input || backend_.is_behind() || field_sweep_.is_behind()) && MayStartBatch()) return 0;
  const uint64_t now_ms = host_.now_ms();
  const uint64_t deadline_ms = host_.clients.waiters.next_deadline_ms().value_or(UINT64_MAX);
  const uint64_t wait_ms = std::max(deadline_ms, now_ms) - now_ms;
  return static_cast<int>(std::min(wait_ms, kUpkeepPeriodMs));
}

bool Server::IsUpkeepDue() const {
  if (backend_.is_behind() || field_sweep_.is_behind()) return true;
  if (key_polls_.HasHints(host_.clients.waiters)) return true;
  return host_.clock.MonotonicNanos() / 1'000'000 >= last_upkeep_ms_ + kUpkeepPeriodMs;
}

absl::Status Server::Poll(int timeout_ms) {
  std::array<epoll_event, kEventsPerPoll> events;
  const int count = epoll_wait(poller_, events.data(), static_cast<int>(events.size()), timeout_ms);
  if (count < 0 && errno != EINTR) return ErrnoStatus(errno, "cannot poll", "the clients");
  polled_before_nanos_ = std::exchange(polled_nanos_, host_.clock.MonotonicNanos());
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<size_t>(i)];
    HandleEvent(event.data.u64, event.events);
  }
  return absl::OkStatus();
}

void Server::HandleEvent(uint64_t id, uint32_t events) {
  if (id == kListenerId) return Accept();
  if (id == kWakerId) {
    uint64_t count = 0;
    [[maybe_unused]] const ssize_t size = read(waker_, &count, sizeof(count));
    if (handshakes_ != nullptr) AdmitArrivals();
    return;
  }
  if (id == kPeersId) {  // Reported again until the messages are read.
    has_peer_events_ = true;
    return;
  }
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  Connection& connection = *found->second;
  if ((events & EPOLLERR) != 0) connection.Break("");
  if ((events & EPOLLIN) != 0) connection.NoteReadable();
  if ((events & (EPOLLRDHUP | EPOLLHUP)) != 0) connection.NotePeerClosed();
  if ((events & EPOLLOUT) != 0) connection.NoteWritable();
  if (connection.session().is_blocked() && connection.has_peer_closed()) connection.Break("");
  if (connection.is_in_batch()) return;
  // A client that reads a long reply is not idle.
  if (connection.unsent_bytes() > 0) connection.session().active_ms = polled_nanos_ / 1'000'000;
  connection.Flush();
  if (connection.is_follower) {
    receipts_.Confirm({.gateway = connection.session().gateway_id, .client = id},
                      connection.DiscardInput());
  }
  if (connection.session().is_asleep) ReadWhileAsleep(id, connection);
  CountHeldBytes(connection);
  if (connection.is_done()) return Drop(id, connection);
  Queue(id, connection, polled_before_nanos_);
}

// The end of a connection arrives behind its input. If that were not read, a client that has gone
// would go on waiting, and an element would be lost with it.
void Server::ReadWhileAsleep(uint64_t id, Connection& connection) {
  if (!connection.ReadAhead()) return;
  // This makes the next poll report the socket again.
  epoll_event event{};
  event.events = kClientEvents;
  event.data.u64 = id;
  if (epoll_ctl(poller_, EPOLL_CTL_MOD, connection.session().file_descriptor, &event) != 0) {
    connection.Break("its socket can't be polled");
  }
}

void Server::Queue(uint64_t id, Connection& connection, uint64_t waiting_since_nanos) {
  if (connection.is_queued || connection.is_in_batch() || !connection.wants_batch()) return;
  if (connection.is_follower || wakeups_.IsDelayed(connection.session())) return;
  connection.is_queued = true;
  connection.waiting_since_nanos = waiting_since_nanos;
  ready_.Add(id);
}

void Server::QueueIfConnected(uint64_t id) {
  const auto found = connections_.find(id);
  if (found != connections_.end()) Queue(id, *found->second, host_.clock.MonotonicNanos());
}

void Server::Accept() {
  for (int i = 0; i < kAcceptsPerPoll; ++i) {
    if (handshakes_ != nullptr && handshakes_->is_full()) {
      epoll_ctl(poller_, EPOLL_CTL_DEL, ports_.poller(), nullptr);
      is_listener_polled_ = false;
      return;
    }
    const int descriptor = ports_.Accept();
    if (descriptor >= 0 && handshakes_ != nullptr) {
      handshakes_->Add(descriptor);
      continue;
    }
    if (descriptor >= 0) {
      if (Arrival arrival{.socket = descriptor}; !Admit(arrival)) close(descriptor);
      continue;
    }
    if (errno == EINTR || errno == ECONNABORTED) continue;
    if (errno == EMFILE || errno == ENFILE) RefuseWithSpareDescriptor();
    return;
  }
}

// Refuses a client when no file descriptors are left: closes the spare descriptor, accepts the
// client with the freed one, and disconnects it. Otherwise the waiting client would keep the
// listener readable, and the loop would never sleep. If another thread takes the freed descriptor,
// the listener is not polled until the next batch.
void Server::RefuseWithSpareDescriptor() {
  if (spare_descriptor_ >= 0) close(spare_descriptor_);
  const int refused = ports_.Accept();
  if (refused >= 0) {
    close(refused);
    NoteRefusal("no file descriptors are free (ulimit -n)");
  }
  spare_descriptor_ = open("/dev/null", O_RDONLY | O_CLOEXEC);
  if (spare_descriptor_ >= 0) return;
  epoll_ctl(poller_, EPOLL_CTL_DEL, ports_.poller(), nullptr);
  is_listener_polled_ = false;
}

void Server::PollListenerAgain() {
  if (spare_descriptor_ < 0) spare_descriptor_ = open("/dev/null", O_RDONLY | O_CLOEXEC);
  is_listener_polled_ = Register(ports_.poller(), kListenerId, EPOLLIN).ok();
}

// Refused clients reconnect many times a second, so this logs at most one line a minute.
void Server::NoteRefusal(std::string_view why) {
  host_.statistics.connections_rejected.Add();
  const uint64_t now_nanos = host_.clock.MonotonicNanos();
  if (refusal_told_nanos_ != 0 && now_nanos < refusal_told_nanos_ + kRefusalPeriodNanos) return;
  refusal_told_nanos_ = now_nanos;
  log_(fmt::format("new clients are refused: {}; {} are connected", why, connections_.size()));
}

void Server::AdmitArrivals() {
  for (Arrival& arrival : handshakes_->TakeArrivals()) {
    if (!Admit(arrival)) close(arrival.socket);
  }
  if (!is_listener_polled_ && !handshakes_->is_full()) PollListenerAgain();
}

bool Server::Admit(Arrival& arrival) {
  const int descriptor = arrival.socket;
  if (connections_.size() >= options_.clients_max) {
    port_state_.SetFull(true);
    SendRefusal(arrival, "-ERR max number of clients reached\r\n");
    NoteRefusal("the limit is reached (--maxclients, ulimit -n)");
    return false;
  }
  std::string peer_address = ToText(net::PeerAddressOf(descriptor));
  const net::Address local_address = net::LocalAddressOf(descriptor);
  const command::Endpoint endpoint = ports_.EndpointOf(local_address.port);
  const bool is_outsider =
      endpoint != command::Endpoint::kSentinel && IsOutsider(options_, peer_address, arrival);
  if (is_outsider && !outsider_refusal_.empty()) {
    SendRefusal(arrival, outsider_refusal_);
    NoteRefusal(host_.access.user_set == nullptr
                    ? "other machines must wait until the users have been read from PD"
                    : "other machines need a password (nokv auth enable, --requirepass-file)");
    return false;
  }
  net::SetSocketOption(descriptor, IPPROTO_TCP, TCP_NODELAY, 1);
  net::KeepAlive(descriptor, host_.config.keepalive_seconds());
  const uint64_t id = next_id_;
  if (absl::Status status = Register(descriptor, id, kClientEvents); !status.ok()) {
    log_(std::string(StdView(status.message())));
    return false;
  }
  ++next_id_;
  auto connection = std::make_unique<Connection>(descriptor, options_, host_.statistics);
  command::Session& session = connection->session();
  session.id = id;
  connection->is_outsider = is_outsider;
  NoteCertificate(options_, arrival, session);
  if (arrival.tls != nullptr) connection->UseTls(std::move(arrival.tls), arrival.input);
  session.peer_address = std::move(peer_address);
  session.local_address = ToText(local_address);
  session.endpoint = endpoint;
  connection->shares_processor =
      processors_ == 2 && net::IsLoopbackIp(net::SplitAddress(session.peer_address).host);
  session.connected_ms = session.active_ms = host_.now_ms();
  session.membership_version = host_.membership.version();
  command::AuthAtConnect(host_, session);
  host_.clients.sessions[id] = &session;
  connections_[id] = std::move(connection);
  host_.statistics.connections.Add();
  host_.statistics.connections_accepted.Add();
  return true;
}

// Follows the users with which sessions sign in. If these stop protecting the port, a connected
// outsider would become the default user, so it must go before its next command.
void Server::JudgeOutsiders() {
  const bool was_protected = outsider_refusal_.empty();
  outsider_refusal_ = RefusalOfOutsiders(host_.access.user_set.get());
  if (!was_protected || outsider_refusal_.empty()) return;
  log_("no password protects the default user, so clients of other machines are disconnected");
  for (const auto& [id, connection] : connections_) {
    if (!connection->is_outsider) continue;
    connection->session().closes_after_reply = true;
    host_.clients.killed.push_back(id);
  }
}

void Server::DropKilledClients() {
  for (const uint64_t id : std::exchange(host_.clients.killed, {})) {
    const auto found = connections_.find(id);
    if (found == connections_.end()) continue;
    found->second->Break("");
    DropIfDone(id, *found->second);
  }
}

// Begins the saves that clients of the batch have requested. A client that has sent SYNC leaves the
// event loop, so that no message gets between the bytes of its file.
void Server::BeginExports(const OpenBatch& batch) {
  for (const uint64_t id : batch.clients) {
    exports_.BeginSave(id);
    const std::optional<command::SyncRequest> request = exports_.saves().TakeSync(id);
    if (!request) continue;
    Connection& connection = *connections_.at(id);
    const command::Session& session = connection.session();
    epoll_ctl(poller_, EPOLL_CTL_DEL, session.file_descriptor, nullptr);
    const int socket = fcntl(session.file_descriptor, F_DUPFD_CLOEXEC, 0);
    if (socket >= 0) {
      Connection::Rest rest = connection.TakeRest();
      exports_.BeginSync(session, *request, socket, std::move(rest.unsent), std::move(rest.tls));
    } else {
      connection.Break("no file descriptor is free for its SYNC (ulimit -n)");
    }
    Drop(id, connection);
  }
}

// A connection in a batch is dropped when the batch is done.
void Server::DropIfDone(uint64_t id, Connection& connection) {
  if (connection.is_done() && !connection.is_in_batch()) Drop(id, connection);
}

void Server::Drop(uint64_t id, Connection& connection) {
  held_bytes_ -= connection.counted_bytes;
  turns_.Leave(id);
  if (!connection.reason().empty()) {
    host_.statistics.connections_dropped.Add();
    log_(fmt::format("client {} at {} was disconnected: {}", id, connection.session().peer_address,
                     connection.reason()));
  }
  if (connection.is_follower) RemoveFollower(id);
  EndTransfer(connection.session());
  exports_.saves().NoteGone(id);
  host_.clients.sessions.erase(id);
  host_.clients.waiters.Remove(id);
  host_.messages.subscriptions.RemoveClient(id);
  host_.messages.sentinel_subscriptions.RemoveClient(id);
  host_.messages.tracking.Stop(id);
  slow_subscribers_.erase(id);
  host_.clients.pause.Forget(id);
  host_.clients.monitors.erase(id);
  host_.statistics.connections.Subtract();
  connections_.erase(id);
  wakeups_.NoteGone(id);
}

}  // namespace nokv::server
