#include "gateway/server/peer_links.h"

#include "engine/base/reconnect_backoff.h"
#include "gateway/resp/integer.h"
#include "gateway/resp/writer.h"
#include "gateway/server/announcer.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <set>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace nokv::server {
namespace {

constexpr ReconnectBackoff kLinkBackoff{.first = absl::Milliseconds(250),
                                        .longest = absl::Seconds(1)};
// TCP by itself would repeat a lost SYN after up to a minute.
constexpr uint64_t kLinkConnectMs = 3000;
constexpr uint64_t kPatienceMs = 3000;
constexpr uint64_t kLinkHandshakeMs = 10'000;
// The record of a killed gateway stays for 15 s, and its successor at that address refuses the
// link.
constexpr uint64_t kRefusalPatienceMs = 20'000;
constexpr std::string_view kLinkRefused = "it has refused the link";
constexpr size_t kLinkReadBytes = 256 << 10;
constexpr size_t kInputBytesKept = 1 << 20;
// If a peer's machine fails, the link is closed after about twice this time.
constexpr int kKeepAliveSeconds = 9;
// A gateway may have made the first of these renewals before it died.
constexpr uint64_t kRenewalsOfLife = 2;

// Adds the message that any key may have changed at another gateway.
void AddCleared(command::Host& host) {
  host.messages.outbox.AddFirst(
      {.kind = command::Topic::kNoKeys, .channel = {}, .payload = {}, .is_from_peer = true});
}

void NoteVersions(command::Host& host, uint64_t peer, std::span<const std::string_view> words) {
  const auto number = [words](size_t i) {
    return static_cast<uint64_t>(resp::ParseInteger(words[i]).value_or(0));
  };
  command::PeerState& peers = host.peers;
  peers.versions[peer] = {.users = number(2), .script_epoch = number(3)};
  peers.newest_users = std::max(peers.newest_users, number(2));
  peers.NoteScriptEpoch(number(3));
  if (words.size() > 5 && words[1] == host.membership.own().service)
    peers.seniority.Merge(words[5]);
}

}  // namespace

// Until the first Set(), there may be gateways that this one doesn't know, so it may miss changes.
PeerLinks::PeerLinks(command::Host& host, Receipts& receipts,
                     std::shared_ptr<const tls::Certificates> certificates, Log log)
    : host_(host),
      receipts_(receipts),
      certificates_(std::move(certificates)),
      log_(std::move(log)),
      random_(host.clock.MonotonicNanos()) {
  host_.peers.misses_changes = host_.backend.has_other_writers();
  host_.peers.is_joining = host_.backend.has_other_writers();
}

PeerLinks::~PeerLinks() {
  for (auto& [id, link] : links_) {
    if (link.socket >= 0) close(link.socket);
  }
  if (poller_ >= 0) close(poller_);
}

absl::Status PeerLinks::Open() {
  poller_ = epoll_create1(EPOLL_CLOEXEC);
  if (poller_ >= 0) return absl::OkStatus();
  return ErrnoStatus(errno, "cannot create", "an epoll instance");
}

void PeerLinks::Set(std::vector<PeerGateway> peers, std::string own_host) {
  MutexLock lock(mutex_);
  new_peers_ = std::move(peers);
  own_host_ = std::move(own_host);
  has_new_peers_ = true;
}

void PeerLinks::TakePeers() {
  std::vector<PeerGateway> peers;
  std::string own_host;
  {
    MutexLock lock(mutex_);
    if (!std::exchange(has_new_peers_, false)) return;
    peers = std::move(new_peers_);
    own_host = own_host_;
  }
  if (first_list_ms_ == 0) first_list_ms_ = host_.now_ms();
  TellMembership(peers, std::move(own_host));
  for (PeerGateway& peer : peers) {
    const auto known = links_.find(peer.id);
    const bool is_new = known == links_.end();
    if (is_new && peer.is_registered) {
      host_.peers.versions[peer.id] = {};
      links_[peer.id].peer = std::move(peer);
    } else if (!is_new) {
      known->second.peer.is_registered = peer.is_registered;
      known->second.peer.renewals = peer.renewals;
      known->second.is_listed = true;
    }
  }
  for (auto link = links_.begin(); link != links_.end();) {
    link->second.peer.is_registered &= std::exchange(link->second.is_listed, false);
    TellReceipts(link->second);
    // A gateway that has lost PD isn't listed, but may still serve clients.
    const bool is_wanted = link->second.peer.is_registered || link->second.is_connected;
    if (!is_wanted) {
      Close(link->second, "");
      host_.peers.versions.erase(link->first);
    }
    link = is_wanted ? std::next(link) : links_.erase(link);
  }
  CheckNotes();
}

void PeerLinks::TellMembership(const std::vector<PeerGateway>& peers, std::string own_host) {
  if (host_.membership.own().host.empty()) {
    command::GatewayCard own = host_.membership.own();
    own.host = std::move(own_host);
    own.has_any_host = net::IsLoopbackIp(own.host);
    host_.membership.SetOwn(std::move(own));
  }
  std::set<uint64_t> registered;
  for (const PeerGateway& peer : peers) {
    if (peer.is_registered) registered.insert(peer.id);
  }
  host_.membership.NoteList(std::move(registered));
}

void PeerLinks::Maintain() {
  TakePeers();
  for (auto& [id, link] : links_) {
    if (link.socket >= 0 && !link.is_connected && host_.now_ms() >= link.handshake_end_ms) {
      Close(link, link.tls == nullptr
                      ? "it doesn't answer"
                      : "it doesn't answer the TLS handshake; start it with certificates");
    }
    if (link.failed_ms != 0 && !link.is_told) TellFailure(link);
    if (link.socket < 0 && host_.now_ms() >= link.retry_ms) Connect(link);
  }
}

void PeerLinks::Judge() {
  const uint64_t now_ms = host_.now_ms();
  bool has_changed = false;
  bool follows_all = true;
  for (auto& [id, link] : links_) {
    const bool is_silent =
        link.works && now_ms >= link.heard_ms + command::GatewayMembership::kSilenceMs;
    has_changed |= std::exchange(link.is_silent, is_silent) != is_silent && link.notes_changes;
    follows_all &= link.works || link.dead_renewals || !link.peer.is_registered;
  }
  CheckNotes(has_changed);
  const std::optional<uint64_t> unreached = receipts_.FindUnreached(now_ms);
  host_.peers.unreached = unreached ? ToText(links_.at(*unreached).peer.address) : "";
  if (first_list_ms_ == 0) return;
  if ((follows_all && receipts_.AllFollow()) || now_ms >= first_list_ms_ + command::kPeersWaitMs) {
    host_.peers.is_joining = false;
  }
}

void PeerLinks::TellReceipts(const Link& link) {
  const bool is_dead =
      link.dead_renewals && link.peer.renewals < *link.dead_renewals + kRenewalsOfLife;
  receipts_.SetAlive(link.peer.id, link.peer.is_registered && !is_dead, host_.now_ms());
}

void PeerLinks::Connect(Link& link) {
  absl::StatusOr<net::Descriptor> socket = net::BeginToConnect(link.peer.address);
  if (!socket.ok()) return Close(link, StdView(socket.status().message()));
  link.socket = socket->Release();
  link.handshake_end_ms = host_.now_ms() + kLinkConnectMs;
  net::KeepAlive(link.socket, kKeepAliveSeconds);
  net::AbandonAfter(link.socket, 2 * kKeepAliveSeconds);
  net::SetSocketOption(link.socket, IPPROTO_TCP, TCP_NODELAY, 1);
  epoll_event event{};
  event.events = EPOLLOUT;
  event.data.u64 = link.peer.id;
  epoll_ctl(poller_, EPOLL_CTL_ADD, link.socket, &event);
}

void PeerLinks::FinishConnect(Link& link) {
  const absl::Status outcome = net::OutcomeOfConnect(link.socket);
  if (!outcome.ok()) return Close(link, StdView(outcome.message()));
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = link.peer.id;
  epoll_ctl(poller_, EPOLL_CTL_MOD, link.socket, &event);
  if (certificates_ == nullptr || !certificates_->connects_with_tls()) return Follow(link);
  auto stream = tls::Stream::OfClient(*certificates_->Current(), "", tls::kNodeProtocol);
  if (!stream.ok()) return Close(link, StdView(stream.status().message()));
  link.tls = std::make_unique<TlsFilter>(*std::move(stream));
  link.handshake_end_ms = host_.now_ms() + kLinkHandshakeMs;
  Decrypt(link, {});
}

// Appends the plain text to the link's input, and goes on with the handshake.
void PeerLinks::Decrypt(Link& link, std::string_view received) {
  const absl::StatusOr<std::string_view> plain = link.tls->Decrypt(received);
  if (!plain.ok()) return Close(link, StdView(plain.status().message()));
  link.input.resize(std::max(link.input.size(), link.received + plain->size()));
  std::copy(plain->begin(), plain->end(),
            link.input.begin() + static_cast<ptrdiff_t>(link.received));
  link.received += plain->size();
  // A link sends little, so the socket has room for all of it.
  if (!link.tls->SendTo(link.socket) || link.tls->unsent_bytes() > 0) {
    return Close(link, "it has closed the connection");
  }
  if (link.is_connected || !link.tls->stream().is_established()) return;
  const std::optional<tls::Identity> identity = link.tls->stream().peer();
  if (identity && certificates_->IsNode(*identity)) return Follow(link);
  Close(link, "its certificate is not a node's; give it one of `nokv certs node`");
}

void PeerLinks::Follow(Link& link) {
  std::string request;
  resp::Writer writer(&request, resp::Protocol::kResp2);
  writer.Array(3);
  writer.Bulk("NOKV.FOLLOW");
  writer.Bulk(link.peer.token);
  writer.BulkInteger(static_cast<int64_t>(host_.peers.gateway_id));
  link.is_connected = Send(link, std::move(request));
}

// A link sends little, so its socket has room. Returns false if it has closed the link.
bool PeerLinks::Send(Link& link, std::string bytes) {
  if (link.tls != nullptr) {
    if (const absl::Status status = link.tls->Encrypt(bytes); !status.ok()) {
      Close(link, StdView(status.message()));
      return false;
    }
    bytes = std::exchange(link.tls->unsent(), {});
  }
  const ssize_t sent = send(link.socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  if (sent == static_cast<ssize_t>(bytes.size())) return true;
  Close(link, std::strerror(sent < 0 ? errno : ENOBUFS));
  return false;
}

void PeerLinks::Confirm() {
  for (auto& [id, link] : links_) {
    if (link.unanswered > 0) Send(link, std::string(std::exchange(link.unanswered, 0), '\n'));
  }
}

void PeerLinks::Handle() {
  std::array<epoll_event, 64> events;
  const int count = epoll_wait(poller_, events.data(), static_cast<int>(events.size()), 0);
  for (int i = 0; i < count; ++i) {
    const auto found = links_.find(events[static_cast<size_t>(i)].data.u64);
    if (found == links_.end() || found->second.socket < 0) continue;
    Link& link = found->second;
    link.is_connected || link.tls != nullptr ? Read(link) : FinishConnect(link);
  }
}

void PeerLinks::Read(Link& link) {
  const size_t room =
      std::max(kLinkReadBytes, std::min(link.parser.missing_bytes_hint(), 4 * kLinkReadBytes));
  // Grows with the bytes received, and by a factor, so that a long message takes linear time.
  if (link.input.size() - link.received < room) {
    link.input.resize(std::max(link.received + room, link.input.size() * 2));
  }
  const ssize_t count = recv(link.socket, link.input.data() + link.received, room, 0);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (count <= 0)
    return Close(link, count == 0 ? "it has closed the connection" : std::strerror(errno));
  if (link.tls == nullptr) {
    link.received += static_cast<size_t>(count);
  } else {
    Decrypt(link, {link.input.data() + link.received, static_cast<size_t>(count)});
    if (!link.is_connected) return;
  }
  link.heard_ms = host_.now_ms();
  host_.membership.NoteBytes(link.peer.id);
  Parse(link);
}

void PeerLinks::Parse(Link& link) {
  std::vector<std::string_view> words;
  size_t parsed = 0;
  while (parsed < link.received) {
    words.clear();
    const resp::Progress progress =
        link.parser.Parse({link.input.data() + parsed, link.received - parsed}, {}, &words);
    if (progress == resp::Progress::kNeedMore) break;
    if (progress == resp::Progress::kError) return Close(link, link.parser.error());
    // The peer refuses with an error reply, which looks like an inline command.
    if (!words.empty() && words[0].starts_with('-')) return Close(link, kLinkRefused);
    if (!words.empty()) Apply(link, words);
    parsed += link.parser.consumed();
  }
  if (parsed == 0) return;
  link.received -= parsed;
  if (link.received > 0) {
    std::memmove(link.input.data(), link.input.data() + parsed, link.received);
  } else if (link.input.size() > kInputBytesKept) {
    link.input = {};
  }
}

void PeerLinks::Apply(Link& link, std::span<const std::string_view> words) {
  if (words.size() == 3 && (words[0] == "message" || words[0] == "smessage")) {
    host_.messages.outbox.AddFirst(
        {.kind = words[0] == "message" ? command::Topic::kChannel : command::Topic::kShardChannel,
         .channel = std::string(words[1]),
         .payload = std::string(words[2]),
         .is_from_peer = true});
    return;
  }
  if (words.size() == 2 && words[0] == "changed") {
    host_.messages.outbox.AddFirst({.kind = command::Topic::kChangedKey,
                                    .channel = std::string(words[1]),
                                    .payload = {},
                                    .is_from_peer = true});
    return;
  }
  if (words.size() == 1 && words[0] == "cleared") return AddCleared(host_);
  if (words.size() >= 5 && words[0] == "versions") return NoteVersions(host_, link.peer.id, words);
  if (std::optional<command::GatewayCard> card = DecodeCard(words)) {
    return host_.membership.NoteCard(link.peer.id, *std::move(card));
  }
  const std::optional<int64_t> number =
      words.size() > 1 ? resp::ParseInteger(words.back()) : std::nullopt;
  if (!number || *number < 0) return;
  if (words.size() == 4 && words[0] == "subscribers") {
    const std::optional<int64_t> kind = resp::ParseInteger(words[1]);
    if (!kind || *kind < 0 || *kind >= static_cast<int64_t>(command::kTopicKinds)) return;
    host_.messages.subscriptions.SetElsewhere(
        link.peer.id, {.kind = static_cast<command::Topic>(*kind), .text = std::string(words[2])},
        static_cast<size_t>(*number));
  } else if (words.size() == 2 && (words[0] == "confirm" || words[0] == "promised")) {
    // Keyspace events are made only for known subscribers, so their loss leaves no number.
    has_gap_ |= words[0] == "promised" && link.last_request &&
                (*number > *link.last_request || host_.event_classes != 0);
    link.last_request = std::max(*number, link.last_request.value_or(0));
    ++link.unanswered;
  } else if (words.size() == 2 && words[0] == "notes") {
    SetNotesChanges(link, *number != 0);
  } else if (words.size() == 2 && words[0] == "events") {
    link.event_classes = static_cast<uint32_t>(*number);
    CombineEventClasses();
    // A peer sends `events` first, so the connection works now.
    link.works = true;
    link.failed_ms = 0;
    link.dead_renewals.reset();
    TellReceipts(link);
    if (std::exchange(link.is_told, false)) {
      log_(fmt::format("the gateway at {} is connected again", ToText(link.peer.address)));
    }
  }
}

void PeerLinks::Close(Link& link, std::string_view reason) {
  if (link.tls != nullptr) link.tls->End(link.socket);
  link.tls.reset();
  if (link.socket >= 0) close(std::exchange(link.socket, -1));
  link.is_connected = false;
  link.unanswered = 0;
  const bool is_refused = !link.peer.is_elsewhere &&
                          (reason == kLinkRefused || reason.ends_with(std::strerror(ECONNREFUSED)));
  if (std::exchange(link.works, false)) {
    link.was_closed = !std::exchange(link.is_silent, false);
  } else if (!link.dead_renewals && (is_refused || link.was_closed)) {
    link.dead_renewals = link.peer.renewals;
    TellReceipts(link);
  }
  link.parser = {};
  link.input = {};
  link.received = 0;
  link.failures = link.failed_ms == 0 ? 1 : link.failures + 1;
  const absl::Duration pause = kLinkBackoff.PauseAfter(link.failures, random_);
  link.retry_ms = host_.now_ms() + static_cast<uint64_t>(absl::ToInt64Milliseconds(pause));
  host_.messages.subscriptions.RemoveGateway(link.peer.id);
  host_.membership.NoteClosed(link.peer.id);
  if (std::exchange(link.event_classes, 0) != 0) CombineEventClasses();
  SetNotesChanges(link, false);
  if (link.failed_ms == 0) link.failed_ms = host_.now_ms();
  link.reason = reason;
}

// Logs that a link is broken, but only after kPatienceMs: a gateway that was stopped is soon
// removed from the list.
void PeerLinks::TellFailure(Link& link) {
  const uint64_t patience_ms = link.reason == kLinkRefused ? kRefusalPatienceMs : kPatienceMs;
  if (host_.now_ms() < link.failed_ms + patience_ms) return;
  link.is_told = true;
  log_(fmt::format(
      "no connection to the gateway at {}, so clients here don't get the messages that are "
      "published there: {}",
      ToText(link.peer.address), link.reason));
}

void PeerLinks::SetNotesChanges(Link& link, bool notes_changes) {
  if (std::exchange(link.notes_changes, notes_changes) != notes_changes) CheckNotes(true);
}

// If changes may have been missed until now, or may be missed from now on, clients must drop all
// keys that they cache. Without a fresh list, there may be gateways that this one doesn't know.
void PeerLinks::CheckNotes(bool has_changed) {
  const auto is_mute = [](const auto& item) {
    const Link& link = item.second;
    return link.peer.is_registered && (!link.notes_changes || link.is_silent);
  };
  const bool lacks_list = host_.backend.has_other_writers() && !host_.membership.own().has_cluster;
  const bool misses_changes = lacks_list || std::ranges::any_of(links_, is_mute);
  has_changed |= std::exchange(host_.peers.misses_changes, misses_changes) != misses_changes;
  if (has_changed) AddCleared(host_);
}

void PeerLinks::CombineEventClasses() {
  host_.peers.event_classes = 0;
  for (const auto& [id, link] : links_) host_.peers.event_classes |= link.event_classes;
  host_.CombineEventClasses();
}

}  // namespace nokv::server
