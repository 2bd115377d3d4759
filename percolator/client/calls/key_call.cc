#include "percolator/client/calls/key_call.h"

#include <memory>
#include <utility>

namespace nokv::client {
namespace {

using ResultDone = std::function<void(absl::StatusOr<kv::v1::CommandResult>)>;

class KeyCall final : public RegionCall {
 public:
  KeyCall(Core& core, KeyCommand command, ResultDone done)
      : RegionCall(core, std::move(command.goal)),
        command_(std::move(command.command)),
        what_(std::move(command.what)),
        done_(std::move(done)) {}

  void Start() { Locate(); }

 private:
  void Build(const meta::v1::Region&, kv::v1::Command* command) override { *command = command_; }

  std::optional<Wait> Accept(const Answer& answer) override {
    done_(std::move(answer.result));
    return std::nullopt;
  }

  void Fail(const absl::Status& status) override { done_(status); }

  std::string Describe() const override { return what_; }

  const kv::v1::Command command_;
  const std::string what_;
  const ResultDone done_;
};

}  // namespace

void Send(Core& core, KeyCommand command, ResultDone done) {
  std::make_shared<KeyCall>(core, std::move(command), std::move(done))->Start();
}

}  // namespace nokv::client
