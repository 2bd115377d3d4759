// InspectKey: shows the history of a key to people.
#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/operation.h"

#include <utility>

namespace nokv::client {

void StartInspectKey(Core& core, InspectRequest request, Done<kv::v1::KeyHistory> done) {
  if (!Begin(core, mvcc::CheckKey(request.key, mvcc::KeyOwner::kSystem), done)) return;
  KeyCommand command{.goal = {.key = request.key,
                              .deadline_nanos = core.environment.DeadlineAfter(request.timeout)},
                     .command = {},
                     .what = fmt::format("history of key {}", mvcc::ShowKey(request.key))};
  kv::v1::InspectKeyRequest& inspect = *command.command.mutable_inspect_key();
  inspect.set_key(request.key);
  inspect.set_limit(request.versions_max);
  Send(core, std::move(command),
       [&core, done = std::move(done)](absl::StatusOr<kv::v1::CommandResult> result) {
         if (!result.ok()) return End<kv::v1::KeyHistory>(core, done, result.status());
         kv::v1::InspectKeyResponse& response = *result->mutable_inspect_key();
         if (response.has_key_error()) {
           return End<kv::v1::KeyHistory>(core, done, StatusOf(response.key_error()));
         }
         End<kv::v1::KeyHistory>(core, done, std::move(*response.mutable_history()));
       });
}

}  // namespace nokv::client
