#include "lib/net/grpc/memory_queue.h"

#include <catch2/catch.hpp>

#include <map>
#include <string>

namespace nokv::net {
namespace {

// A queue of 16 MiB. The first letter of a claim's name is its connection.
struct QueueBench {
  void Ask(const std::string& name, uint64_t mebibytes, Claim::Request request = {}) {
    request.bytes = mebibytes << 20;
    claims.try_emplace(name, queue, static_cast<uint64_t>(name[0]));
    claims.at(name).Ask(request, [this, name](const absl::Status& status) {
      events += (status.ok() ? "+" : "-") + name;
    });
  }

  void Transfer(const std::string& name, uint64_t mebibytes, Claim::Transfer transfer) {
    Ask(name, mebibytes);
    claims.at(name).Begin(transfer, [this, name] { events += "!" + name; });
  }

  // These return the events since the last call: + granted, - refused, ! cancelled.
  std::string End(const std::string& name) {
    claims.erase(name);
    queue->Serve();
    return std::exchange(events, {});
  }

  std::string Pass(int seconds) {
    clock.Advance(absl::Seconds(seconds));
    queue->Tick();
    return std::exchange(events, {});
  }

  ManualClock clock;
  uint64_t process_mebibytes = 100;
  const std::shared_ptr<MemoryQueue> queue = std::make_shared<MemoryQueue>(
      MemoryLimits{.bytes_max = 16 << 20,
                   .process_bytes = [this] { return process_mebibytes << 20; },
                   .process_bytes_max = 400 << 20},
      clock);
  std::map<std::string, Claim> claims;
  std::string events;
};

TEST_CASE_METHOD(QueueBench, "one connection gets half of the memory", "[memory]") {
  for (const char* name : {"a1", "a2", "a3", "b1"}) Ask(name, 4);
  CHECK(Pass(0) == "+a1+a2+b1");
  CHECK(End("b1").empty());
  CHECK(End("a1") == "+a3");
}

TEST_CASE_METHOD(QueueBench, "connections take turns with claims of any size", "[memory]") {
  for (const char* name : {"a1", "a2", "a3", "b1"}) Ask(name, 64);
  CHECK(End("a1") == "+a1+a2");
  claims.erase("a2");
  Ask("c1", 1);  // It must not pass those that wait.
  CHECK(End("a2") == "+b1");
  CHECK(End("b1") == "+a3");
  CHECK(End("a3") == "+c1");
}

TEST_CASE_METHOD(QueueBench, "a wait ends with its call, or when its time is up", "[memory]") {
  Ask("a", 16);
  Ask("b", 16);
  Ask("c", 16, {.wait_max = absl::Seconds(5)});
  Ask("d", 16);
  CHECK(End("b") == "+a");
  CHECK(Pass(5) == "-c");
  CHECK(End("a") == "+d");
}

TEST_CASE_METHOD(QueueBench, "slow uploads delay only their own connections", "[memory]") {
  for (const char* name : {"a1", "b1"}) Transfer(name, 8, Claim::Transfer::kUpload);
  Ask("a2", 4);
  Ask("c", 4);
  CHECK(Pass(0) == "+a1+b1");
  CHECK(Pass(1) == "+c");
  CHECK(Pass(10).empty());
  CHECK(End("a1") == "+a2");
}

TEST_CASE_METHOD(QueueBench, "others wait for an upload that arrives slowly", "[memory]") {
  Transfer("a", 16, Claim::Transfer::kUpload);
  Ask("b", 4);
  CHECK(Pass(0) == "+a");
  process_mebibytes += 40;
  CHECK(Pass(5).empty());
  CHECK(Pass(5) == "!a");
}

TEST_CASE_METHOD(QueueBench, "uploads that fill the process end, the oldest last", "[memory]") {
  for (const char* name : {"a", "b", "c"}) Transfer(name, 4, Claim::Transfer::kUpload);
  CHECK(Pass(0) == "+a+b+c");
  process_mebibytes += 120;
  CHECK(Pass(0) == "!b!c");
  process_mebibytes += 60;
  CHECK(Pass(0) == "!a");
}

TEST_CASE_METHOD(QueueBench, "unread answers end only if they block others", "[memory]") {
  Transfer("a1", 8, Claim::Transfer::kDelivery);
  Ask("a2", 1, {.fails_behind_stalled = true});
  CHECK(Pass(3) == "+a1-a2");
  Transfer("b", 8, Claim::Transfer::kDelivery);
  CHECK(Pass(3) == "+b");
  Ask("c", 1);
  CHECK(Pass(0) == "!a1");
  CHECK(End("a1") == "+c");
}

TEST_CASE_METHOD(QueueBench, "work that is stuck makes way, up to a limit", "[memory]") {
  for (const char* name : {"a1", "a2", "a3", "a4"}) Ask(name, 16);
  for (const char* name : {"a1", "a2", "a3"}) {
    CHECK(Pass(2) == std::string("+") + name);
    claims.at(name).Begin(Claim::Transfer::kWork, nullptr);
  }
  CHECK(Pass(2).empty());
  End("a1");
  CHECK(Pass(0) == "+a4");
}

TEST_CASE_METHOD(QueueBench, "a process near its limit grants less", "[memory]") {
  process_mebibytes = 450;
  Pass(0);
  for (const char* name : {"a", "b"}) Ask(name, 4);
  CHECK(Pass(0) == "+a");
  process_mebibytes = 300;
  CHECK(Pass(0) == "+b");
}

}  // namespace
}  // namespace nokv::net
