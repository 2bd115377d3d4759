#include "cmd/serve/user_watch.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::serve {
namespace {

class ScriptedUsers final : public users::UserStore {
 public:
  explicit ScriptedUsers(const absl::Status& status) : status_(status) {}

  absl::StatusOr<std::shared_ptr<const users::UserSet>> Read() override {
    RETURN_IF_ERROR(status_);
    return std::make_shared<const users::UserSet>();
  }

  absl::Status Write(const users::Change&, uint64_t) override { return status_; }

 private:
  const absl::Status& status_;
};

class SameThread final : public Executor {
 public:
  void Submit(Priority, Task task) override { task(); }
};

TEST_CASE("users that can't be refreshed are a problem after a while, with few log lines",
          "[serve]") {
  ManualClock clock;
  absl::Status status = UnavailableError("PD is away");
  std::vector<std::string> lines;
  UserWatch watch(std::make_unique<ScriptedUsers>(status), std::make_unique<SameThread>(), clock,
                  [&](const std::string& line) { lines.push_back(line); });
  const auto run = [&](int seconds) {
    for (int i = 0; i < seconds; ++i) {
      watch.Refresh();
      clock.SleepFor(absl::Seconds(1));
    }
  };
  run(3);
  CHECK_FALSE(watch.problem().has_value());
  CHECK(lines.empty());
  run(30);
  CHECK(watch.problem().has_value());
  CHECK(lines == std::vector<std::string>{"cannot get the users from PD: PD is away"});
  status = absl::OkStatus();
  run(1);
  CHECK_FALSE(watch.problem().has_value());
}

}  // namespace
}  // namespace nokv::serve
