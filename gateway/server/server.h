// The event loop: one thread that serves all clients in batches.
//
// In a batch the loop reads each ready socket once, parses the input, passes all commands to the
// backend together, and sends each client's replies in one call. Another thread sends short replies
// to pipelines (reply_sender.h). The backend may finish a batch later. Until then the loop accepts
// clients and sends replies but parses nothing, so that the words of the commands stay valid.
//
// If batches may overlap (Backend::may_overlap()), each client has its own. So nobody waits for the
// commands of others.
//
// Each socket is registered once, edge-triggered for both directions; no batch changes the
// registration.
//
// Thread-safety: Run() belongs to one thread. Stop() may be called from any, and from a signal
// handler.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/port_state.h"
#include "engine/base/status.h"
#include "gateway/backend/arena.h"
#include "gateway/backend/backend.h"
#include "gateway/command/host.h"
#include "gateway/server/announcer.h"
#include "gateway/server/buffer_turns.h"
#include "gateway/server/connection.h"
#include "gateway/server/expired_inbox.h"
#include "gateway/server/exports.h"
#include "gateway/server/field_sweep.h"
#include "gateway/server/key_polls.h"
#include "gateway/server/open_batch.h"
#include "gateway/server/options.h"
#include "gateway/server/peer_links.h"
#include "gateway/server/ports.h"
#include "gateway/server/ready_clients.h"
#include "gateway/server/receipts.h"
#include "gateway/server/recent_changes.h"
#include "gateway/server/shared_calls.h"
#include "gateway/server/tls/handshakes.h"
#include "gateway/server/transfers.h"
#include "gateway/server/users/user_work.h"
#include "gateway/server/wakeups.h"
#include "lib/net/socket/socket.h"

#include <array>
#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::server {

class Server {
 public:
  using Log = std::function<void(const std::string& line)>;

  // Starts to listen. `host` and `backend` must outlive the server.
  static absl::StatusOr<std::unique_ptr<Server>> Create(const net::Address& address,
                                                        const ServerOptions& options,
                                                        command::Host& host,
                                                        backend::Backend& backend, Log log);
  ~Server();

  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  uint16_t port() const { return port_; }

  // Further ports can be added before Run().
  Ports& ports() { return ports_; }

  // Serves until Stop(). If there is another gateway, it then sends its clients there for at most
  // 1 s. At last it finishes the open batches, sends the replies for at most 2 s, and returns.
  absl::Status Run();

  void Stop();

  // Sets the other gateways of the cluster, with which this one shares messages. May be called from
  // any thread. Clients are sent to `own_host` if this gateway's card has no host.
  void SetPeers(std::vector<PeerGateway> peers, std::string own_host = {});

  // The inbox for the expired keys of a cluster, whose backend doesn't remove them.
  ExpiredInbox& expired_keys() { return expired_keys_; }

  // The same for hashes with expired fields.
  ExpiredInbox& due_hashes() { return field_sweep_.inbox(); }

  // Sets the file of SAVE and BGSAVE. Call this before Run().
  void SetRdbFile(vfs::FileSystem& files, const std::string& path) {
    exports_.SetFile(files, path);
  }

 private:
  // What DeliverMessages() had for the other gateways.
  struct Shared {
    bool has_messages = false;
    bool has_changes = false;
  };

  Server(const ServerOptions& options, command::Host& host, backend::Backend& backend, Log log);

  absl::Status Open(const net::Address& address);
  absl::Status Register(int descriptor, uint64_t id, uint32_t events);
  absl::Status ServeOnce();
  absl::Status SendClientsAway();
  absl::Status PollWhileStopping();
  absl::Status Poll(int timeout_ms);
  void HandleEvent(uint64_t id, uint32_t events);
  void ReadWhileAsleep(uint64_t id, Connection& connection);
  void Accept();
  void RefuseWithSpareDescriptor();
  void PollListenerAgain();
  void AdmitArrivals();
  bool Admit(Arrival& arrival);
  void JudgeOutsiders();
  void NoteRefusal(std::string_view why);
  bool MayStartBatch() const;
  std::unique_ptr<OpenBatch> NewBatch(uint64_t now_nanos);
  void StartBatches();
  bool IsFull(const OpenBatch& batch) const;
  void ReceiveTogether(std::span<const uint64_t> clients);
  void Collect(uint64_t id, Connection& connection, OpenBatch& batch);
  void Begin(std::unique_ptr<OpenBatch> batch);
  void BeginPoll(std::vector<command::WaitedKey> keys, std::optional<size_t> group,
                 uint64_t now_nanos);
  void FinishBatches();
  void FinishConfirmedBatches();
  void SendFinalReplies();
  void FinishBatch(OpenBatch& batch);
  void ReportBatch(OpenBatch& batch, uint64_t now_nanos);
  void RequeueClients(const OpenBatch& batch, const Wakeups::Woken& woken, uint64_t now_nanos);
  void CloseBatch(OpenBatch& batch);
  void ReleaseHeldClients();
  void FeedMonitors(const OpenBatch& batch);
  void KillIdleClients();
  void DropKilledClients();
  // Whether the sender, and not the event loop, sends the client's replies of this batch.
  bool UsesSender(const OpenBatch& batch, uint64_t now_nanos, const Connection& connection) const;
  void SendReplies(const OpenBatch& batch, uint64_t now_nanos);
  void Settle(uint64_t now_nanos, uint64_t id, Connection& connection);
  void NoteFailure(const OpenBatch& batch, uint64_t now_nanos, Connection& connection);
  bool TakeTurn(uint64_t id, Connection& connection, uint64_t now_nanos);
  void EndTurnAfter(const OpenBatch& batch, uint64_t now_nanos, Connection& connection);
  void QueueClientsInTurn();
  void CountHeldBytes(Connection& connection);
  void LimitHeldBytes();
  void DropIfDone(uint64_t id, Connection& connection);
  void Drop(uint64_t id, Connection& connection);
  void SendNews(OpenBatch& batch);
  Shared DeliverMessages(uint64_t batch = 0, uint64_t since_nanos = 0);
  void DeliverTo(const command::Subscriptions& subscriptions, const command::Message& message);
  void Deliver(uint64_t client, std::string_view push);
  void DeliverAtOnce(uint64_t client, Connection& connection, std::string push);
  void SendMessages(uint64_t client, Connection& connection);
  void TrackKey(const command::Message& message, uint64_t since_nanos);
  void TrackRead(const command::Message& message, uint64_t since_nanos);
  void EndRead(std::set<std::pair<uint64_t, std::string>>::iterator read);
  void EndExpiredReads();
  void NoteChange(const command::Message& message);
  void EndTracking();
  void Invalidate(const std::vector<command::Invalidation>& invalidations);
  void Invalidate(uint64_t client, const std::vector<std::string>* keys);
  void LimitSubscriber(uint64_t client, Connection& connection);
  void LimitSlowSubscribers();
  void HandlePeers();
  void DropSubscribers();
  void FinishTransfers();
  void BeginExports(const OpenBatch& batch);
  void AddFollower(uint64_t client, Connection& connection);
  void RemoveFollower(uint64_t client);
  bool TellFollowers();
  Receipts::Request RequestReceipts();
  void TellVersions();
  void Announce();
  void SendToFollowers(std::string_view news);
  uint32_t WantedClasses() const;
  bool NotesChangesForPeers();
  bool HaveEnded(uint64_t before_nanos) const;
  void NoteFirstTracking();
  bool FlushAll();
  void Wake();
  void Queue(uint64_t id, Connection& connection, uint64_t waiting_since_nanos);
  void QueueIfConnected(uint64_t id);
  int PollTimeoutMs() const;
  bool IsUpkeepDue() const;

  static constexpr uint64_t kUpkeepPeriodMs = 100;
  static constexpr size_t kReadExpiriesMax = 100'000;

  const ServerOptions options_;
  command::Host& host_;
  backend::Backend& backend_;
  const Log log_;

  const unsigned processors_ = std::thread::hardware_concurrency();
  std::unique_ptr<ReplySender> sender_;      // Null if there is only one processor.
  std::optional<SharedCalls> shared_calls_;  // Made by Run(), for its thread.
  std::vector<Connection*> together_;  // For shared_calls_; a member, so that its memory is reused.
  Ports ports_;
  uint16_t port_ = 0;
  int poller_ = -1;
  int waker_ = -1;
  int spare_descriptor_ = -1;  // For RefuseWithSpareDescriptor().
  PortState port_state_;
  bool is_listener_polled_ = true;

  uint64_t refusal_told_nanos_ = 0;    // When a refusal was last logged; 0: never.
  std::string_view outsider_refusal_;  // Empty while the users protect the port.

  std::thread::id loop_thread_;
  uint64_t next_id_ = 1;
  std::unordered_map<uint64_t, std::unique_ptr<Connection>> connections_;

  ReadyClients ready_;
  Wakeups wakeups_;
  KeyPolls key_polls_;
  BufferTurns turns_{options_.open_bytes_max};
  std::vector<uint64_t> reached_;  // Subscribers with messages that are not sent.
  std::unordered_map<uint64_t, uint64_t> slow_subscribers_;  // Slow since (Host::now_ms()).
  ExpiredInbox expired_keys_;
  FieldSweep field_sweep_{host_, backend_};
  Receipts receipts_;
  std::vector<OpenBatch*> unconfirmed_;  // Done, but their replies wait for `receipts_`.
  uint64_t promised_ = 0;  // The last request with messages that no client was warned about.
  PeerLinks peers_;
  Announcer announcer_;
  bool has_peer_events_ = false;
  std::vector<uint64_t> followers_;
  std::optional<std::array<uint64_t, 3>> told_versions_;
  RecentChanges recent_changes_;
  std::set<std::pair<uint64_t, std::string>> read_expiries_;  // When tracked keys expire.
  uint64_t peers_track_since_nanos_ = 0;                      // 0: no other gateway tracks keys.
  std::optional<bool> told_notes_;     // What the followers know about NotesChangesForPeers().
  uint64_t tracked_since_nanos_ = 0;   // 0: no client of this gateway tracks keys.
  bool misses_first_changes_ = false;  // See NoteFirstTracking().
  uint32_t told_event_classes_ = 0;    // Last sent to the followers.
  backend::Arena arena_;               // Input of the batch that is being collected.
  std::list<std::unique_ptr<OpenBatch>> open_;  // From Begin() to FinishBatch().
  std::unique_ptr<OpenBatch> spare_;            // Reused, so that its memory is.
  size_t open_bytes_ = 0;                       // Size of the small commands in open_.
  size_t held_bytes_ = 0;                       // Sum of Connection::held_bytes().
  uint64_t polled_nanos_ = 0;                   // When the last poll ended.
  uint64_t polled_before_nanos_ = 0;            // When the poll before the last one ended.
  uint64_t last_upkeep_ms_ = 0;
  uint64_t next_idle_check_ms_ = 0;
  uint64_t final_replies_nanos_ = 0;  // When SendFinalReplies() last looked.
  Mutex mutex_;
  std::vector<OpenBatch*> done_ ABSL_GUARDED_BY(mutex_);  // For FinishBatch().
  std::atomic<bool> is_stopping_{false};
  // The last members, because their threads wake the loop.
  std::unique_ptr<Handshakes> handshakes_;  // Null without TLS.
  Transfers transfers_;
  Exports exports_;
  UserWork user_work_;
};

}  // namespace nokv::server
