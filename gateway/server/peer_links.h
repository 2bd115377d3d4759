// Connections to the other gateways of a cluster, through which this one gets their messages.
//
// Each gateway follows each other one: it connects to the other's address for clients and sends
// `NOKV.FOLLOW token id`. From then on the other gateway sends, as RESP arrays:
//   message CHANNEL PAYLOAD, smessage CHANNEL PAYLOAD    a message that one of its clients has sent
//   subscribers KIND NAME NUMBER                         a name has this many subscribers there
//   events CLASSES                                       the keyspace events that it wants
//   notes 1, notes 0                                     from now on it sends the next two, or not
//   changed KEY                                          a key has changed (clients/tracking.h)
//   cleared                                              any key may have changed, e.g. by FLUSHDB
//   gateway ...                                          its card (announcer.h)
//   versions NAME USERS EPOCH 1 SENIORITY                its --sentinel-name, and see peer_state.h
//   confirm NUMBER                                       a request for a receipt (receipts.h)
//   promised NUMBER                                      its last request with messages so far
// Other arrays are ignored, so that newer gateways can send more. The follower answers each of the
// last two with one byte, when its clients have got all that came before.
//
// If the process connects with TLS, both gateways show a node's certificate. Links go to IP
// addresses, so the host names in the certificates don't count.
//
// A link that breaks is opened again a moment later. If messages were promised meanwhile, there is
// a *gap*, and the subscribers must be disconnected.
//
// A gateway counts as alive while it has a record in the cluster. The record of a killed one stays
// for 15 s. So a gateway also counts as dead if its address refuses the link, or if it has closed
// the link and accepts no new one. That ends if it keeps renewing its record.
//
// Thread-safety: Set() is safe; the event loop's thread owns the rest.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "engine/base/status.h"
#include "gateway/command/host.h"
#include "gateway/resp/parser.h"
#include "gateway/server/receipts.h"
#include "gateway/server/tls/tls_filter.h"
#include "lib/net/socket/socket.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::server {

struct PeerGateway {
  uint64_t id = 0;  // Unique in the cluster.
  net::Address address;
  std::string token;  // Sent to the peer, as proof that this gateway belongs to its cluster.
  // False: the gateway's record in the cluster has vanished. Follow it only until the link breaks.
  bool is_registered = true;
  uint64_t renewals = 0;      // Grows when the gateway renews its record.
  bool is_elsewhere = false;  // `address` is the loopback address of another machine.
};

class PeerLinks {
 public:
  using Log = std::function<void(const std::string& line)>;

  // `host` and `receipts` must outlive the links. Messages go to the host's outbox. `certificates`
  // may be null.
  PeerLinks(command::Host& host, Receipts& receipts,
            std::shared_ptr<const tls::Certificates> certificates, Log log);
  ~PeerLinks();

  PeerLinks(const PeerLinks&) = delete;
  PeerLinks& operator=(const PeerLinks&) = delete;

  absl::Status Open();

  // Sets the gateways to follow. Takes effect with the next Maintain(). This gateway's card gets
  // `own_host` if it has no host.
  void Set(std::vector<PeerGateway> peers, std::string own_host);

  // Returns a file descriptor that is readable when Handle() has something to do.
  int poller() const { return poller_; }

  // Reads a limited number of bytes from each link that has some.
  void Handle();

  // Answers the requests for receipts. Call it when the messages of Handle() are delivered.
  void Confirm();

  // Returns true once after each gap.
  bool TakeGap() { return std::exchange(has_gap_, false); }

  // Opens and closes links. Call it periodically.
  void Maintain();

  // Notices silent links, and updates the host's PeerState. Call it several times a second.
  void Judge();

 private:
  struct Link {
    PeerGateway peer;
    int socket = -1;
    std::unique_ptr<TlsFilter> tls = {};  // Null for plain text.
    uint64_t handshake_end_ms = 0;        // When an unfinished handshake of TCP or TLS fails.
    bool is_connected = false;            // NOKV.FOLLOW is sent.
    bool is_listed = true;                // Used by TakePeers().
    uint32_t failures = 0;                // Since the link last worked.
    uint64_t retry_ms = 0;                // Don't connect before this time (Host::now_ms()).
    uint64_t failed_ms = 0;               // Since when it doesn't work; 0: it works, or is new.
    std::string reason = {};              // Why it doesn't work.
    bool is_told = false;                 // The failure was logged.
    resp::Parser parser = {};
    std::vector<char> input = {};
    size_t received = 0;  // Bytes in `input`.
    uint32_t event_classes = 0;
    bool notes_changes = false;  // It tells which keys change.
    bool works = false;          // The peer has accepted NOKV.FOLLOW.
    uint64_t heard_ms = 0;
    bool is_silent = false;
    bool was_closed = false;  // The link has worked until it ended, without a silence.
    std::optional<uint64_t> dead_renewals = {};  // `peer.renewals` when it began to seem dead.
    std::optional<int64_t> last_request = {};    // The highest number of `confirm` and `promised`.
    size_t unanswered = 0;                       // The number of these that wait for Confirm().
  };

  void TakePeers();
  void TellMembership(const std::vector<PeerGateway>& peers, std::string own_host);
  void Connect(Link& link);
  void FinishConnect(Link& link);
  void Follow(Link& link);
  bool Send(Link& link, std::string bytes);
  void Read(Link& link);
  void Decrypt(Link& link, std::string_view received);
  void Parse(Link& link);
  void Apply(Link& link, std::span<const std::string_view> words);
  void Close(Link& link, std::string_view reason);
  void TellReceipts(const Link& link);
  void TellFailure(Link& link);
  void CombineEventClasses();
  void SetNotesChanges(Link& link, bool notes_changes);
  void CheckNotes(bool has_changed = false);

  command::Host& host_;
  Receipts& receipts_;
  const std::shared_ptr<const tls::Certificates> certificates_;
  const Log log_;
  Random random_;
  int poller_ = -1;
  std::map<uint64_t, Link> links_;  // By the peer's ID.
  uint64_t first_list_ms_ = 0;      // 0: there was no Set() yet.
  bool has_gap_ = false;

  Mutex mutex_;
  bool has_new_peers_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<PeerGateway> new_peers_ ABSL_GUARDED_BY(mutex_);
  std::string own_host_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::server
