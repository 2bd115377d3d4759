// TakeTurn and EndTurns: the order in which transactions change a hot key.
#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/parted_call.h"

#include <memory>
#include <utility>

namespace nokv::client {
namespace {

// Timeout of one attempt. The store answers only when the turn begins, so a late answer doesn't
// mean that the store is dead.
constexpr absl::Duration kWaitMax = absl::Seconds(20);

constexpr absl::Duration kEndTimeout = absl::Seconds(2);
constexpr size_t kKeysPerTurn = 512;

class EndTurnsCall final : public PartedCall {
 public:
  EndTurnsCall(Core& core, std::vector<std::string> keys, uint64_t owner)
      : PartedCall(core, {.keys = keys.size(),
                          .deadline_nanos = core.environment.DeadlineAfter(kEndTimeout)}),
        keys_(std::move(keys)),
        owner_(owner) {}

  using PartedCall::Start;

 private:
  std::string_view KeyAt(size_t i) const override { return keys_[i]; }

  size_t CommandEnd(size_t begin, size_t end) const override {
    return EndOfKeys(begin, end, kKeysPerTurn);
  }

  void Build(size_t begin, size_t end, kv::v1::Command* command) override {
    kv::v1::EndTurnsRequest& request = *command->mutable_end_turns();
    for (size_t i = begin; i < end; ++i) request.add_keys(keys_[i]);
    request.set_owner(owner_);
  }

  void Accept(const std::shared_ptr<Part>& part, const Answer&) override { part->Done(); }

  void Fail(const Part&, const absl::Status&) override {}

  void Ended() override {}

  std::string Describe() const override { return "end of turns"; }

  const std::vector<std::string> keys_;
  const uint64_t owner_;
};

absl::Status Check(const Core& core, const TurnRequest& request) {
  if (request.owner == 0)
    return InvalidArgumentError("the owner of a turn must be a random number, not 0");
  if (request.life < absl::Milliseconds(1) || request.life > absl::Minutes(1)) {
    return InvalidArgumentError("a turn must last from 1 to 60,000 ms, not {}",
                                absl::ToInt64Milliseconds(request.life));
  }
  return mvcc::CheckKey(request.key, core.environment.options.key_owner);
}

}  // namespace

void StartTakeTurn(Core& core, TurnRequest request, Done<Turn> done) {
  if (!Begin(core, Check(core, request), done)) return;
  KeyCommand call{.goal = {.key = request.key,
                           .deadline_nanos = core.environment.DeadlineAfter(request.timeout),
                           .attempt_timeout = kWaitMax},
                  .command = {},
                  .what = fmt::format("turn on key {}", mvcc::ShowKey(request.key))};
  kv::v1::TakeTurnRequest& turn = *call.command.mutable_take_turn();
  turn.set_key(request.key);
  turn.set_owner(request.owner);
  turn.set_ttl_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(request.life)));
  turn.set_has_other_turns(request.has_other_turns);
  Send(core, std::move(call),
       [&core, done = std::move(done)](const absl::StatusOr<kv::v1::CommandResult>& result) {
         if (!result.ok()) return End<Turn>(core, done, result.status());
         const kv::v1::TakeTurnResponse& response = result->take_turn();
         if (!response.has_key_error()) return End<Turn>(core, done, Turn{});
         End<Turn>(core, done, StatusOf(response.key_error()));
       });
}

void StartEndTurns(Core& core, std::vector<std::string> keys, uint64_t owner) {
  if (keys.empty()) return;
  std::make_shared<EndTurnsCall>(core, std::move(keys), owner)->Start();
}

}  // namespace nokv::client
