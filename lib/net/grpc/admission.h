// Admits a call that is no UnaryCall, with the same limit for calls that wait for a password's
// hash.
//
// Thread-safety: call it on the thread of `loop`.
#pragma once

#include "lib/net/grpc/authorizer.h"
#include "lib/net/grpc/unary_call.h"

#include <memory>
#include <string_view>
#include <utility>

namespace nokv::net {

// Like Authorizer::Admit(). `core` has `authorizer` and `auth_slots`, and `done` must keep it
// alive.
template <typename Core>
void AdmitCall(Core& core, const std::shared_ptr<CompletionLoop>& loop,
               const grpc::ServerContext& context, std::string_view method, Authorizer::Done done) {
  struct Waiting {
    Authorizer::Done done;  // Null once it has run.
    AuthSlots* room = nullptr;
  };

  const auto waiting = std::make_shared<Waiting>(Waiting{.done = std::move(done)});
  core.authorizer.Admit(context, method, loop, [waiting](absl::StatusOr<Pass> pass) {
    if (waiting->done == nullptr) return;
    if (waiting->room != nullptr) waiting->room->Leave();
    std::exchange(waiting->done, nullptr)(std::move(pass));
  });
  if (waiting->done == nullptr) return;
  const absl::Status room = core.auth_slots.Enter();
  if (!room.ok()) return std::exchange(waiting->done, nullptr)(room);
  waiting->room = &core.auth_slots;
}

}  // namespace nokv::net
