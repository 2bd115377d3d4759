// Sends a client's calls to the member of PD that `MemberChoice` names, and repeats them at another
// member if that one fails or is silent. It also asks the members who they are and who leads.
//
// Invariant: a call has at most one attempt that counts. Answers to earlier attempts are dropped.
//
// Thread-safety: safe. Stop the loop after Close() and before the destructor.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/refusals.h"
#include "pd/client/grpc/client_call.h"
#include "pd/client/grpc/grpc_pd_client.h"
#include "pd/client/grpc/member_channels.h"
#include "pd/client/member_choice.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::pd {

// One attempt of a call. It is valid only while the call is being sent.
struct Attempt {
  const MemberChannels::Stubs& stubs;
  const std::string& address;
  absl::Time now;
  absl::Time deadline;
};

// kNever is for calls that PD refuses if it has executed them before.
enum class Repeat : uint8_t { kNever, kElsewhere };

class Dispatcher {
 public:
  // Begins an attempt, under the dispatcher's lock. `answer` must run later, on the loop's thread.
  // Returns the unary call, or null for a request on a stream.
  template <typename Response>
  using Send =
      std::function<std::shared_ptr<CancellableCall>(const Attempt&, Done<Response> answer)>;

  // `executor` runs `options.on_members`.
  Dispatcher(const GrpcPdOptions& options, Executor& executor, Clock& clock,
             std::shared_ptr<net::CompletionLoop> loop);

  // Makes a call. `done` runs on the loop's thread, or inside Run() if too many calls wait.
  template <typename Response>
  void Run(Send<Response> send, Done<Response> done, Repeat repeat = Repeat::kElsewhere);

  // Call this at the start, and then every 50 ms on the loop's thread.
  void Tick();

  // Cancels the unary calls. Waiting calls are never answered.
  void Close();

  void SetCluster(uint64_t cluster_id);

  // Names the store in questions. See v1::MembersRequest.
  void SetStore(uint64_t cluster_id, uint64_t store_id);

  std::string address();
  uint64_t leader_term();

 private:
  struct Ticket {
    uint64_t call = 0;
    uint64_t attempt = 0;
  };

  struct Pending {
    std::function<std::shared_ptr<CancellableCall>(const Attempt&, Ticket)> send;
    std::function<void(absl::Status)> fail;
    Repeat repeat = Repeat::kElsewhere;
    absl::Time deadline = {};
    int failures = 0;

    // The last attempt.
    uint64_t attempt = 0;
    bool is_in_flight = false;
    uint64_t choice = 0;
    std::string address = {};
    absl::Time sent = {};
    std::shared_ptr<CancellableCall> unary = nullptr;
  };

  absl::Time Now() const;
  void Begin(Pending pending);

  // Returns true if the call ends with this outcome.
  bool End(Ticket ticket, const absl::Status& status);

  void SendLocked(uint64_t id, Pending& pending, absl::Time now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SendWaitingLocked(absl::Time now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status RefusalLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AskLocked(absl::Time now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SendQuestionLocked(const std::string& address, absl::Time now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Returns null if there is no connection. Then OnDialed() follows.
  const MemberChannels::Stubs* ConnectLocked(const std::string& address, absl::Time now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnDialed(const std::string& address, const absl::Status& status);
  void ReportMembersLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnMembers(const std::string& address, absl::StatusOr<v1::MembersResponse> answer);

  const GrpcPdOptions options_;
  Executor& executor_;
  Clock& clock_;
  const std::shared_ptr<net::CompletionLoop> loop_;
  net::Refusals refusals_;

  Mutex mutex_;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  MemberChoice choice_ ABSL_GUARDED_BY(mutex_);
  MemberChannels channels_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_call_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, Pending> calls_ ABSL_GUARDED_BY(mutex_);  // Oldest first.
  std::set<std::string> dialing_ ABSL_GUARDED_BY(mutex_);
  // A question is null while it waits for its connection.
  std::map<std::string, std::shared_ptr<CancellableCall>> questions_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::string> reported_members_ ABSL_GUARDED_BY(mutex_);
  v1::MembersRequest store_question_ ABSL_GUARDED_BY(mutex_);
};

template <typename Response>
void Dispatcher::Run(Send<Response> send, Done<Response> done, Repeat repeat) {
  const auto shared = std::make_shared<Done<Response>>(std::move(done));
  Begin({.send =
             [this, send = std::move(send), shared](const Attempt& attempt, Ticket ticket) {
               return send(attempt, [this, ticket, shared](absl::StatusOr<Response> response) {
                 if (End(ticket, response.status())) (*shared)(std::move(response));
               });
             },
         .fail = [shared](absl::Status status) { (*shared)(std::move(status)); },
         .repeat = repeat});
}

}  // namespace nokv::pd
