// Admits the calls of a gRPC server. Each method has a rule (access_rules.h), and a method without
// one admits nobody.
//
// A service calls Admit() when it has accepted a call, before it looks at a message. A stream calls
// Pass::Renew() for each message, so that a revoked permission takes effect at once.
//
// Thread-safety: Admit() must run on the poller's thread. A Pass has none; its Caller may be copied
// to other threads.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/caller.h"
#include "lib/net/grpc/completion_loop.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

namespace grpc {
class ServerContext;
}

namespace nokv::users {
struct Guard;
struct Presented;
}  // namespace nokv::users

namespace nokv::net {

// The result of an admission.
class Pass {
 public:
  const users::Caller& caller() const { return caller_; }

  // Brings caller() up to date, and checks the method's rule again. This costs one atomic load
  // unless the users have changed. After an error the stream must end with it. Unavailable means
  // that the client must connect again, because its password needs a new check.
  absl::Status Renew();

  // Logs an administrative action with the caller and its address.
  void Audit(std::string_view action) const;

  // Logs that the caller lacks a permission.
  void NoteRefusal(const absl::Status& refusal) const;

 private:
  friend class Authorizer;

  // Sets the caller and checks the rule. Returns nothing if the password needs a slow hash.
  std::optional<absl::Status> Identify();

  const users::Guard* guard_ = nullptr;
  std::shared_ptr<const users::Presented> presented_;
  std::string_view method_;
  users::Access access_ = users::Access::kNodes;
  uint64_t generation_ = 0;
  users::Caller caller_ = users::Caller::Unchecked(true);
};

class Authorizer {
 public:
  using Done = std::function<void(absl::StatusOr<Pass>)>;

  // Admits everybody, as a node.
  Authorizer() = default;

  // If `guard` is null, the authorizer admits everybody. Otherwise the guard must outlive all
  // passes.
  explicit Authorizer(const users::Guard* guard) : guard_(guard) {}

  // `method` is a constant such as "nokv.pd.v1.Pd/Tso". Calls `done` inside this call, or later as
  // a step of `loop` if a password must be hashed. A closed loop begins no such step.
  void Admit(const grpc::ServerContext& context, std::string_view method,
             const std::shared_ptr<CompletionLoop>& loop, Done done) const;

 private:
  class Wait;

  static void Decide(Pass pass, const std::shared_ptr<CompletionLoop>& loop, Done done);

  const users::Guard* guard_ = nullptr;
};

}  // namespace nokv::net
