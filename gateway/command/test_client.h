// One client of a server with a FakeKeyspace and a manual clock, for tests of commands.
//
// Thread-safety: none.
#pragma once

#include "gateway/command/command.h"
#include "gateway/command/fake_keyspace.h"
#include "gateway/command/host.h"

#include <catch2/catch.hpp>

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

class FakeBackend final : public backend::Backend {
 public:
  void Execute(backend::CommandBatch&, std::function<void()> done) override { done(); }

  backend::KeyCounts Counts(int) const override { return {}; }

  uint64_t expired_keys() const override { return 0; }
};

// A manual clock whose wall time can be set back.
class TestClock final : public Clock {
 public:
  uint64_t WallMillis() override { return clock_.WallMillis() - back_ms_; }

  uint64_t WallMicros() override { return clock_.WallMicros() - back_ms_ * 1000; }

  uint64_t MonotonicNanos() override { return clock_.MonotonicNanos(); }

  void SleepFor(absl::Duration duration) override { clock_.SleepFor(duration); }

  void Advance(absl::Duration duration) { clock_.Advance(duration); }

  void SetBack(absl::Duration duration) {
    back_ms_ += static_cast<uint64_t>(absl::ToInt64Milliseconds(duration));
  }

 private:
  ManualClock clock_;
  uint64_t back_ms_ = 0;
};

class Client {
 public:
  Client() {
    session.id = 7;
    session.is_authenticated = true;
    host.clients.sessions[session.id] = &session;
  }

  std::string operator()(const std::initializer_list<std::string_view> words) {
    return Run(std::vector<std::string_view>(words));
  }

  std::string Run(const std::vector<std::string_view>& arguments) {
    std::string out;
    resp::Writer reply(&out, session.protocol);
    const std::shared_ptr<const acl::Permissions> permissions = session.permissions;
    Call call{.arguments = arguments,
              .named = FindCommand(arguments[0]),
              .database = session.database,
              .is_authenticated = session.is_authenticated,
              .is_in_block = session.block != nullptr,
              .random = random,
              .permissions = permissions.get(),
              .session = session,
              .host = host,
              .keyspace = keyspace,
              .reply = reply};
    const absl::Status status = Dispatch(call);
    REQUIRE_FALSE(keyspace.HasLostRecords());
    REQUIRE_FALSE(keyspace.is_beyond_limits());
    return status.ok() ? out : "status: " + std::string(StdView(status.message()));
  }

  TestClock clock;
  FakeBackend backend;
  Host host{clock, backend};
  Session session;
  FakeKeyspace keyspace{clock};
  uint64_t random = 0;  // The random number that the commands get.
};

inline constexpr std::string_view kOk = "+OK\r\n";
inline constexpr std::string_view kNil = "$-1\r\n";
inline constexpr std::string_view kNotInteger = "-ERR value is not an integer or out of range\r\n";
inline constexpr std::string_view kSyntax = "-ERR syntax error\r\n";

}  // namespace nokv::command
