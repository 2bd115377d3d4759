#include "pd/client/grpc/dispatcher.h"

#include "lib/net/socket/address.h"

#include <algorithm>

namespace nokv::pd {
namespace {

constexpr absl::Duration kQuestionTimeout = absl::Seconds(2);

// A call fails after this many members have refused it or lost it. So its caller soon learns the
// cause if PD has no majority.
constexpr int kFailuresMax = 3;

}  // namespace

Dispatcher::Dispatcher(const GrpcPdOptions& options, Executor& executor, Clock& clock,
                       std::shared_ptr<net::CompletionLoop> loop)
    : options_(options),
      executor_(executor),
      clock_(clock),
      loop_(std::move(loop)),
      refusals_(options.credentials),
      choice_(KnownMembers(net::SplitAddressList(options.address), options.remembered_members),
              options.cluster_id),
      channels_(options.credentials, loop_),
      reported_members_(options.remembered_members) {}

absl::Time Dispatcher::Now() const {
  return absl::FromUnixNanos(static_cast<int64_t>(clock_.MonotonicNanos()));
}

void Dispatcher::Close() {
  decltype(calls_) calls;
  decltype(questions_) questions;
  {
    MutexLock lock(mutex_);
    is_closed_ = true;
    channels_.Close();
    calls.swap(calls_);
    questions.swap(questions_);
  }
  for (const auto& [id, pending] : calls) {
    if (pending.unary != nullptr) pending.unary->Cancel();
  }
  for (const auto& [address, question] : questions) {
    if (question != nullptr) question->Cancel();
  }
}

void Dispatcher::SetCluster(uint64_t cluster_id) {
  MutexLock lock(mutex_);
  choice_.SetCluster(cluster_id);
}

void Dispatcher::SetStore(uint64_t cluster_id, uint64_t store_id) {
  MutexLock lock(mutex_);
  store_question_.set_store_cluster_id(cluster_id);
  store_question_.set_store_id(store_id);
}

std::string Dispatcher::address() {
  MutexLock lock(mutex_);
  return choice_.address();
}

uint64_t Dispatcher::leader_term() {
  MutexLock lock(mutex_);
  return choice_.leader_term();
}

void Dispatcher::Begin(Pending pending) {
  const absl::Time now = Now();
  pending.deadline = now + options_.timeout;
  {
    MutexLock lock(mutex_);
    if (is_closed_) return;
    if (calls_.size() < options_.calls_max) {
      const uint64_t id = ++last_call_;
      return SendLocked(id, calls_.emplace(id, std::move(pending)).first->second, now);
    }
  }
  pending.fail(UnavailableError("{} calls to PD are already in progress", options_.calls_max));
}

void Dispatcher::SendLocked(uint64_t id, Pending& pending, absl::Time now) {
  if (choice_.is_searching() || now >= pending.deadline) return;
  const MemberChannels::Stubs* const stubs = ConnectLocked(choice_.address(), now);
  if (stubs == nullptr) return;
  if (pending.is_in_flight && pending.unary != nullptr) pending.unary->Cancel();
  pending.is_in_flight = true;
  pending.choice = choice_.choices();
  pending.address = choice_.address();
  pending.sent = now;
  pending.unary = pending.send(
      {.stubs = *stubs, .address = pending.address, .now = now, .deadline = pending.deadline},
      {.call = id, .attempt = ++pending.attempt});
}

// A call at the previous member gets a moment to finish there.
void Dispatcher::SendWaitingLocked(absl::Time now) {
  for (auto& [id, pending] : calls_) {
    const bool is_stranded = pending.repeat == Repeat::kElsewhere &&
                             pending.address != choice_.address() &&
                             now - pending.sent >= kDoubtAfter;
    if (!pending.is_in_flight || is_stranded) SendLocked(id, pending, now);
  }
}

bool Dispatcher::End(Ticket ticket, const absl::Status& status) {
  decltype(calls_)::node_type ended;  // Destroyed after the lock is released.
  MutexLock lock(mutex_);
  const auto found = calls_.find(ticket.call);
  if (found == calls_.end() || found->second.attempt != ticket.attempt) return false;
  Pending& pending = found->second;
  // While a cluster switches to TLS, another member may still take plain text.
  const bool needs_tls = absl::IsUnauthenticated(status) && !net::UsesTls(options_.credentials);
  if ((absl::IsUnavailable(status) || needs_tls) && !choice_.has_one_address()) {
    const absl::Time now = Now();
    if (pending.choice == choice_.choices()) {
      ++pending.failures;
      choice_.NoteFailure(now);
      AskLocked(now);
    }
    if ((pending.repeat == Repeat::kElsewhere || needs_tls) && pending.failures < kFailuresMax &&
        now < pending.deadline) {
      pending.is_in_flight = false;
      SendLocked(ticket.call, pending, now);
      return false;
    }
  }
  ended = calls_.extract(found);
  return true;
}

// Calls in flight have their own timeouts: that of gRPC, or that of their stream.
void Dispatcher::Tick() {
  std::vector<Pending> overdue;
  absl::Status why;
  {
    MutexLock lock(mutex_);
    if (is_closed_) return;
    const absl::Time now = Now();
    absl::Duration waited = absl::ZeroDuration();
    why = RefusalLocked();
    for (auto next = calls_.begin(); next != calls_.end();) {
      Pending& pending = next->second;
      if (pending.is_in_flight && pending.address == choice_.address()) {
        waited = std::max(waited, now - pending.sent);
      } else if (!pending.is_in_flight) {
        waited = std::max(waited, options_.timeout - (pending.deadline - now));
      }
      // A call in flight gets the member's own answer.
      const bool is_over = !pending.is_in_flight && (!why.ok() || now >= pending.deadline);
      if (is_over) overdue.push_back(std::move(pending));
      next = is_over ? calls_.erase(next) : std::next(next);
    }
    if (!overdue.empty() && why.ok()) {
      why = absl::Status(choice_.has_one_address() ? absl::StatusCode::kDeadlineExceeded
                                                   : absl::StatusCode::kUnavailable,
                         "PD is unreachable: " + choice_.Describe());
    }
    choice_.Tick(waited, now);
    SendWaitingLocked(now);
    AskLocked(now);
    channels_.Keep(choice_.known());
  }
  for (const Pending& pending : overdue) pending.fail(why);
}

// The cause of a failed handshake is found some time after the question has failed.
absl::Status Dispatcher::RefusalLocked() {
  for (const Contact& contact : choice_.known().contacts()) {
    if (!contact.is_fresh || !absl::IsUnavailable(contact.status)) continue;
    const absl::Status refusal = refusals_.Known(contact.address);
    if (!refusal.ok()) choice_.NoteRefusal(contact.address, refusal);
  }
  return choice_.known().Refusal();
}

void Dispatcher::AskLocked(absl::Time now) {
  for (const std::string& address : choice_.TakeQuestions(now)) {
    // The address was dropped and learned again. The answer that is due serves both questions.
    if (questions_.emplace(address, nullptr).second) SendQuestionLocked(address, now);
  }
}

void Dispatcher::SendQuestionLocked(const std::string& address, absl::Time now) {
  const MemberChannels::Stubs* const stubs = ConnectLocked(address, now);
  if (stubs == nullptr) return;
  const auto question = std::make_shared<ClientCall<v1::MembersResponse>>(
      kQuestionTimeout, [this, address](absl::StatusOr<v1::MembersResponse> answer) {
        OnMembers(address, std::move(answer));
      });
  questions_[address] = question;
  const v1::MembersRequest request = store_question_;  // A lambda can't read a guarded field.
  question->Start(loop_, [&](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
    return stubs->group->PrepareAsyncGetMembers(context, request, queue);
  });
}

const MemberChannels::Stubs* Dispatcher::ConnectLocked(const std::string& address, absl::Time now) {
  const MemberChannels::Stubs* const stubs = channels_.To(address, now);
  if (stubs == nullptr && dialing_.insert(address).second) {
    channels_.DialerOf(address).Dial(
        kQuestionTimeout,
        [this, address](const net::Connected& channel) { OnDialed(address, channel.status()); });
  }
  return stubs;
}

// After a failure, waiting calls go to the next choice, or dial again at the next tick.
void Dispatcher::OnDialed(const std::string& address, const absl::Status& status) {
  {
    MutexLock lock(mutex_);
    if (is_closed_) return;
    const absl::Time now = Now();
    dialing_.erase(address);
    const auto question = questions_.find(address);
    const bool has_question = question != questions_.end() && question->second == nullptr;
    if (status.ok()) {
      if (has_question) SendQuestionLocked(address, now);
      return SendWaitingLocked(now);
    }
    if (address == choice_.address()) choice_.NoteFailure(now);
    if (!has_question) return AskLocked(now);
  }
  OnMembers(address, status);
}

void Dispatcher::OnMembers(const std::string& address, absl::StatusOr<v1::MembersResponse> answer) {
  MutexLock lock(mutex_);
  if (is_closed_) return;
  const absl::Time now = Now();
  questions_.erase(address);
  if (absl::IsDeadlineExceeded(answer.status())) channels_.NoteSilence(address, now);
  if (!answer.ok()) answer = refusals_.Explain(address, answer.status());
  const uint64_t choices = choice_.choices();
  choice_.NoteAnswer(address, std::move(answer), now);
  if (choice_.choices() != choices) SendWaitingLocked(now);
  AskLocked(now);
  ReportMembersLocked();
}

void Dispatcher::ReportMembersLocked() {
  const std::vector<std::string>& members = choice_.members();
  if (options_.on_members == nullptr || members.empty() || members == reported_members_) return;
  reported_members_ = members;
  executor_.Submit(Priority::kLow, [report = options_.on_members, members] { report(members); });
}

}  // namespace nokv::pd
