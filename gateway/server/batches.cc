// The part of Server that runs commands in batches.
#include "gateway/command/arguments.h"
#include "gateway/server/server.h"

#include <algorithm>
#include <utility>

namespace nokv::server {
namespace {

constexpr uint64_t kPipelineNanosMax = 5'000'000'000;  // See NoteFailure().

constexpr uint64_t kLongBatchNanos = 100'000'000;

// With so many commands from each client, the event loop is busier than the clients, and another
// thread sends the replies. With fewer, it would only take processor time from the clients.
constexpr size_t kPipelinedCommands = 4;

// A client that shares the sender's processor needs that itself to read longer replies.
constexpr size_t kLocalSenderBytesMax = 4 << 10;

}  // namespace

bool Server::MayStartBatch() const {
  if (open_.empty()) return true;
  return backend_.may_overlap() && open_bytes_ < 2 * options_.open_bytes_max &&
         host_.clients.reply_bytes <= options_.batch_reply_bytes_max &&
         backend_.held_bytes() < options_.read_bytes_max;
}

std::unique_ptr<OpenBatch> Server::NewBatch(uint64_t now_nanos) {
  std::unique_ptr<OpenBatch> batch = std::exchange(spare_, nullptr);
  if (!batch) batch = std::make_unique<OpenBatch>(host_, options_.batch_reply_bytes_max);
  batch->started_nanos = now_nanos;
  return batch;
}

void Server::StartBatches() {
  const uint64_t now_nanos = host_.clock.MonotonicNanos();
  const bool has_own_batches = backend_.may_overlap();
  host_.scripting.end_nanos = now_nanos + command::kScriptNanosMax;
  last_upkeep_ms_ = now_nanos / 1'000'000;
  host_.statistics.Sample(last_upkeep_ms_);
  if (!is_listener_polled_) PollListenerAgain();
  if (connections_.size() < options_.clients_max) port_state_.SetFull(false);
  if (!slow_subscribers_.empty()) LimitSlowSubscribers();
  peers_.Maintain();
  if (host_.messages.unknown_change_ends_ms != 0 &&
      last_upkeep_ms_ >= host_.messages.unknown_change_ends_ms) {
    host_.messages.unknown_change_ends_ms = 0;
    host_.messages.outbox.AddFirst({.kind = command::Topic::kNoKeys, .channel = {}, .payload = {}});
  }
  wakeups_.EndLateHandovers(now_nanos);
  field_sweep_.Advance(last_upkeep_ms_);
  std::unique_ptr<OpenBatch> batch = NewBatch(now_nanos);
  expired_keys_.set_is_wanted(batch->commands.wants_expired_keys());
  for (const ExpiredKey& expired : expired_keys_.Take()) {
    batch->commands.NoteExpired(expired.database, expired.key);
  }
  // In a shared batch, woken clients run alone. The others run after them, and after the clients
  // that this batch wakes, as in Redis.
  const std::vector<uint64_t> waiting =
      has_own_batches ? ready_.TakeAll() : ready_.TakeWokenOrAll();
  for (size_t i = 0; i < waiting.size(); ++i) {
    if (i % SharedCalls::kConnectionsMax == 0 && !IsFull(*batch)) {
      ReceiveTogether(std::span(waiting).subspan(i));
    }
    const uint64_t id = waiting[i];
    const auto found = connections_.find(id);
    if (found == connections_.end()) continue;
    Connection& connection = *found->second;
    if (!IsFull(*batch) && !TakeTurn(id, connection, now_nanos)) continue;
    connection.is_queued = false;
    if (IsFull(*batch)) {
      Queue(id, connection, connection.waiting_since_nanos);
      DropIfDone(id, connection);  // ReceiveTogether() may have found a damaged TLS record.
      continue;
    }
    Collect(id, connection, *batch);
    if (!has_own_batches) continue;
    if (connection.turn != Connection::Turn::kNone) batch->bytes = 0;  // `turns_` counts them.
    connection.TakeFromArena(*batch->commands.words());
    Begin(std::exchange(batch, NewBatch(now_nanos)));
  }
  Begin(std::move(batch));
  if (has_own_batches) arena_.Clear();
  if (backend_.has_other_writers()) {
    for (KeyPolls::Poll& poll : key_polls_.TakeDue(host_.clients.waiters, last_upkeep_ms_)) {
      BeginPoll(std::move(poll.keys), poll.group, now_nanos);
    }
  }
  FinishBatches();
}

bool Server::IsFull(const OpenBatch& batch) const {
  return batch.commands.size() >= options_.batch_commands_max ||
         std::max(batch.bytes, arena_.size_bytes()) >= options_.batch_bytes_max ||
         open_bytes_ >= 2 * options_.open_bytes_max;
}

// Reads the input of the first clients.
void Server::ReceiveTogether(std::span<const uint64_t> clients) {
  if (!shared_calls_->is_available()) return;
  together_.clear();
  for (const uint64_t id : clients.first(std::min(clients.size(), SharedCalls::kConnectionsMax))) {
    const auto found = connections_.find(id);
    if (found != connections_.end()) together_.push_back(found->second.get());
  }
  shared_calls_->Receive(together_);
}

// Adds the client's commands to the batch.
void Server::Collect(uint64_t id, Connection& connection, OpenBatch& batch) {
  command::Session& session = connection.session();
  session.active_ms = last_upkeep_ms_;
  connection.batch = &batch;
  connection.released_bytes = session.output.size();
  connection.took_pushes = session.protocol == resp::Protocol::kResp3 || session.is_subscriber;
  batch.clients.push_back(id);
  batch.commands.NoteWaiting(connection.waiting_since_nanos);
  std::vector<std::string_view>* const words = batch.commands.words();
  size_t commands = 0;
  connection.ReadCommands(arena_, words, [&](size_t first, size_t count) {
    const std::string_view name = (*words)[first];
    if (command::IsWord(name, "post") || command::IsWord(name, "host:")) {
      // A website made the user's browser send this HTTP request: don't run commands in its body.
      connection.Break("it sent an HTTP request");
      return false;
    }
    batch.commands.Add(session, first, count);
    // Unauthenticated clients run one command per batch, because the result of AUTH decides the
    // limits for the next command.
    return session.is_authenticated && ++commands < options_.commands_per_batch;
  });
  batch.bytes += connection.parsed_bytes();
}

void Server::Begin(std::unique_ptr<OpenBatch> batch) {
  OpenBatch* const begun = batch.get();
  begun->place = open_.insert(open_.end(), std::move(batch));
  open_bytes_ += begun->bytes;
  backend_.Execute(begun->commands, [this, begun] {
    // The server may be destroyed as soon as the loop has taken its last batch.
    MutexLock lock(mutex_);
    done_.push_back(begun);
    if (std::this_thread::get_id() != loop_thread_) Wake();
  });
}

// Begins a batch that reads keys for which clients wait. `group` is set if `key_polls_` planned it.
void Server::BeginPoll(std::vector<command::WaitedKey> keys, std::optional<size_t> group,
                       uint64_t now_nanos) {
  std::unique_ptr<OpenBatch> batch = NewBatch(now_nanos);
  batch->poll_group = group;
  batch->commands.AddPoll(std::move(keys));
  Begin(std::move(batch));
}

void Server::FinishBatches() {
  backend_.Continue();
  std::vector<OpenBatch*> done;
  {
    MutexLock lock(mutex_);
    done.swap(done_);
  }
  for (OpenBatch* const batch : done) {
    SendNews(*batch);
    batch->request.number == 0 ? FinishBatch(*batch) : unconfirmed_.push_back(batch);
  }
  if (!unconfirmed_.empty()) FinishConfirmedBatches();
  if (!backend_.may_overlap()) return;
  NoteFirstTracking();
  SendFinalReplies();
}

// Finishes the batches that have waited long enough for the other gateways. Only PUBLISH fails if
// one may lack the news: other commands have changed data, and their clients need their replies.
void Server::FinishConfirmedBatches() {
  const uint64_t now_ms = host_.now_ms();
  for (OpenBatch* const batch : std::exchange(unconfirmed_, {})) {
    const Receipts::Outcome outcome = receipts_.OutcomeOf(batch->request, now_ms);
    if (outcome == Receipts::Outcome::kPending) {
      unconfirmed_.push_back(batch);
      continue;
    }
    if (outcome == Receipts::Outcome::kInDoubt) {
      batch->commands.FailPublishing(
          absl::UnknownError("another gateway has not confirmed the message, and may miss it"));
    } else if (batch->commands.HasPublished()) {
      promised_ = std::max(promised_, batch->request.number);
    }
    FinishBatch(*batch);
  }
}

// A client that gets no reply sends the command again. So replies don't wait for a later command
// that takes long, unless they would overtake their invalidations and messages, or the tracking of
// their reads.
void Server::SendFinalReplies() {
  const uint64_t now_nanos = host_.clock.MonotonicNanos();
  if (now_nanos < final_replies_nanos_ + kLongBatchNanos) return;
  final_replies_nanos_ = now_nanos;
  for (const std::unique_ptr<OpenBatch>& batch : open_) {
    if (now_nanos < batch->started_nanos + kLongBatchNanos) break;
    if (batch->clients.size() != 1 || batch->request.number != 0) continue;
    if (host_.messages.outbox.HasNews(batch->commands.id())) continue;
    Connection& connection = *connections_.at(batch->clients[0]);
    connection.released_bytes = std::max(connection.released_bytes, batch->commands.final_bytes());
    connection.FlushUpTo(connection.released_bytes);
  }
}

void Server::FinishBatch(OpenBatch& batch) {
  const uint64_t now_nanos = host_.clock.MonotonicNanos();
  ClientBatch& commands = batch.commands;
  if (commands.size() > 0) ReportBatch(batch, now_nanos);
  commands.ReturnPostponed();
  std::vector<command::WaitedKey> slept = commands.SettleWaits(batch.started_nanos / 1'000'000);
  for (const command::WaitedKey& key : slept) key_polls_.Watch(backend_, key);
  for (const command::WaitedKey& key : commands.TakeUnsettled()) key_polls_.ReadAgain(key);
  const Wakeups::Woken woken = wakeups_.WakeAfterBatch(batch.clients, now_nanos);

  SendReplies(batch, now_nanos);
  RequeueClients(batch, woken, now_nanos);

  if (!host_.clients.killed.empty()) DropKilledClients();
  if (exports_.saves().has_requests()) BeginExports(batch);
  if (held_bytes_ > options_.clients_bytes_max) LimitHeldBytes();
  CloseBatch(batch);

  if (slept.empty()) return;
  BeginPoll(std::move(slept), std::nullopt, now_nanos);
  Wake();  // The next Continue() begins it.
}

// Adds the batch to the statistics, and shows it to the clients of MONITOR.
void Server::ReportBatch(OpenBatch& batch, uint64_t now_nanos) {
  const uint64_t batch_nanos = now_nanos - batch.started_nanos;
  host_.statistics.batch_commands.Observe(batch.commands.size());
  host_.statistics.batch_nanos.Observe(batch_nanos);
  batch.commands.CountReplies(batch_nanos);
  if (!host_.clients.monitors.empty()) FeedMonitors(batch);
}

// Queues the woken clients, then the batch's own, then those that were delayed for the batch.
void Server::RequeueClients(const OpenBatch& batch, const Wakeups::Woken& woken,
                            uint64_t now_nanos) {
  // A client of this batch may be among the woken ones, and must keep its place.
  for (const uint64_t id : batch.clients) connections_.at(id)->batch = nullptr;
  wakeups_.QueueFirst(woken);
  for (const uint64_t id : batch.clients) Settle(now_nanos, id, *connections_.at(id));
  wakeups_.EndHandovers(batch.clients, woken);
}

// Frees what the batch has held. The caller must not use `batch` afterwards.
void Server::CloseBatch(OpenBatch& batch) {
  batch.commands.Clear();
  batch.clients.clear();
  open_bytes_ -= std::exchange(batch.bytes, 0);
  if (batch.poll_group) key_polls_.End(*batch.poll_group);
  batch.poll_group.reset();
  batch.is_done = false;
  batch.request = {};
  if (!backend_.may_overlap()) arena_.Clear();
  std::unique_ptr<OpenBatch> ended = std::move(*batch.place);
  open_.erase(batch.place);
  if (!spare_) spare_ = std::move(ended);
}

bool Server::UsesSender(const OpenBatch& batch, uint64_t now_nanos,
                        const Connection& connection) const {
  const size_t clients = batch.clients.size();
  if (sender_ == nullptr || batch.commands.size() < kPipelinedCommands * clients) return false;
  if (!connection.shares_processor) return true;
  return connection.unsent_bytes() <= kLocalSenderBytesMax &&
         now_nanos - batch.started_nanos > options_.local_sender_nanos_min * clients;
}

void Server::SendReplies(const OpenBatch& batch, uint64_t now_nanos) {
  together_.clear();
  for (const uint64_t id : batch.clients) {
    Connection& connection = *connections_.at(id);
    if (connection.turn != Connection::Turn::kNone) EndTurnAfter(batch, now_nanos, connection);
    connection.EndBatch();
    if (connection.session().is_follower && !connection.is_follower) AddFollower(id, connection);
    if (connection.session().is_blocked() && connection.has_peer_closed()) connection.Break("");
    NoteFailure(batch, now_nanos, connection);
    if (UsesSender(batch, now_nanos, connection)) {
      connection.FlushWith(*sender_);
    } else {
      together_.push_back(&connection);
    }
  }
  shared_calls_->Send(together_);
  for (Connection* const connection : together_) connection->Flush();
}

void Server::Settle(uint64_t now_nanos, uint64_t id, Connection& connection) {
  connection.session().active_ms = now_nanos / 1'000'000;  // The batch may have taken long.
  if (connection.session().is_asleep) ReadWhileAsleep(id, connection);
  CountHeldBytes(connection);
  if (connection.is_done()) return Drop(id, connection);
  Queue(id, connection, now_nanos);  // The turn of its next command begins now.
}

// If a command was not done in time, clients repeat the whole pipeline. So none of the pipeline's
// later commands may run, even if they arrive in later batches. The server refuses them until the
// client has no unread input, or for kPipelineNanosMax if it never stops sending.
void Server::NoteFailure(const OpenBatch& batch, uint64_t now_nanos, Connection& connection) {
  command::Session& session = connection.session();
  const bool has_failed = session.undone_nanos >= batch.started_nanos;
  if (!has_failed && !session.follows_failure) return;
  const bool is_recent = now_nanos < session.undone_nanos + kPipelineNanosMax;
  session.follows_failure = is_recent && connection.HasSentMore();
}

// Wakes the clients whose MIGRATE has ended.
void Server::FinishTransfers() {
  for (const auto& [client, transfer] : transfers_.TakeDone()) {
    const auto found = host_.clients.sessions.find(client);
    // The client may have stopped waiting for it.
    if (found == host_.clients.sessions.end() || found->second->transfer != transfer) continue;
    host_.clients.waiters.Interrupt(client, command::WaitEnd::kNone);
  }
}

// Queues the clients that CLIENT PAUSE has delayed, when the pause has ended.
void Server::ReleaseHeldClients() {
  if (host_.clients.pause.is_on() && host_.now_ms() >= host_.clients.pause.end_ms()) {
    host_.clients.pause.End();
  }
  for (const uint64_t id : host_.clients.pause.TakeReleased()) {
    Connection& connection = *connections_.at(id);
    connection.session().is_asleep = false;
    Queue(id, connection, host_.clock.MonotonicNanos());
  }
}

// Shows the batch's commands to the clients of MONITOR. Those that read too slowly are
// disconnected, so they need a bounded amount of memory and delay nobody.
void Server::FeedMonitors(const OpenBatch& batch) {
  const std::string lines = batch.commands.MonitorLines();
  if (lines.empty()) return;
  const std::set<uint64_t> monitors = host_.clients.monitors;  // Drop() changes the original.
  for (const uint64_t id : monitors) {
    Connection& connection = *connections_.at(id);
    if (connection.unsent_bytes() + lines.size() < command::kMonitorBytesMax) {
      connection.session().output += lines;
    } else {
      connection.Break(fmt::format("it reads the output of MONITOR too slowly: more than {} bytes",
                                   command::kMonitorBytesMax));
    }
    if (connection.is_in_batch()) continue;  // SendReplies() sends the lines.
    connection.Flush();
    CountHeldBytes(connection);
    if (connection.is_done()) Drop(id, connection);
  }
}

}  // namespace nokv::server
