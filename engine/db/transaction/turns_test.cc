// Transactions and merges that lose conflicts get a turn.
#include "engine/base/clock.h"
#include "engine/db.h"
#include "engine/db/state/key_ranges.h"
#include "engine/vfs/mem_file_system.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

namespace nokv::turns_test {
namespace {

struct Database {
  vfs::MemFileSystem files;
  std::unique_ptr<DB> db;

  explicit Database(Options options = {}) {
    options.directory = "/db";
    options.durability = Durability::kProcess;
    options.segment_bytes_max = 1 << 20;
    options.reserve_bytes = 0;
    options.environment.files = &files;
    auto opened = DB::Open(options);
    REQUIRE_OK(opened.status());
    db = *std::move(opened);
  }
};

// Sets keys without a pause, until it is destroyed.
class BusyWriter {
 public:
  BusyWriter(DB& db, int keys)
      : thread_([this, &db, keys](const std::stop_token& stop) {
          while (!stop.stop_requested() && db.Set(std::to_string(writes_ % keys), "w").ok()) {
            ++writes_;
          }
        }) {}

  // Returns when the writer has made so many further writes, or seems to be waiting.
  void LetWrite(int writes) const {
    const int wanted = writes_ + writes;
    for (int i = 0; i < 20 && writes_ < wanted; ++i) SystemClock().SleepFor(absl::Milliseconds(1));
  }

 private:
  std::atomic<int> writes_ = 0;
  std::jthread thread_;
};

}  // namespace

TEST_CASE("ranges of keys overlap only if they share a key of one family", "[transaction]") {
  KeyRanges set;
  set.AddKey(0, "b");
  set.AddRange(0, "d", "f");
  set.AddRange(0, "e", "h");
  set.AddRange(1, "x", "");
  const auto has = [&set](uint16_t family, std::string_view key) {
    KeyRanges one;
    one.AddKey(family, key);
    return set.Overlaps(one) && one.Overlaps(set);
  };
  for (const char* key : {"b", "d", "f", "gz"}) CHECK(has(0, key));
  for (const char* key : {"a", "ba", "c", "h", "x"}) CHECK_FALSE(has(0, key));
  CHECK(has(1, "\xff\xff"));
  CHECK_FALSE(has(2, "a"));
  CHECK(KeyRanges::Everything().Overlaps(set));
}

TEST_CASE("no transaction fails while eight threads share a counter", "[transaction]") {
  Database test;
  constexpr int kThreads = 8;
  constexpr int kCalls = 150;
  std::atomic<int> failures = 0;
  const auto add = [](Transaction& transaction) -> absl::Status {
    ASSIGN_OR_RETURN(const std::optional<std::string> last, transaction.Get("counter"));
    SystemClock().SleepFor(absl::Microseconds(200));
    transaction.Set("counter", std::to_string(std::stoi(last.value_or("0")) + 1));
    return absl::OkStatus();
  };
  {
    std::vector<std::jthread> threads(kThreads);
    for (std::jthread& thread : threads) {
      thread = std::jthread([&] {
        for (int i = 0; i < kCalls; ++i) failures += test.db->RunTransaction(add).ok() ? 0 : 1;
      });
    }
  }
  CHECK(failures == 0);
  CHECK(*test.db->Get("counter") == std::to_string(kThreads * kCalls));
}

TEST_CASE("a long transaction commits beside a writer that never pauses", "[transaction]") {
  Database test;
  constexpr int kKeys = 50;
  const bool uses_other_keys = GENERATE(false, true);
  const BusyWriter writer(*test.db, kKeys);
  int attempts = 0;
  REQUIRE_OK(test.db->RunTransaction([&](Transaction& transaction) {
    ++attempts;
    const std::string key = std::to_string(uses_other_keys ? attempts % kKeys : 0);
    RETURN_IF_ERROR(transaction.Get(key).status());
    writer.LetWrite(2 * kKeys);
    transaction.Set("report", "done");
    return absl::OkStatus();
  }));
  CHECK(attempts <= 20);
}

TEST_CASE("a slow merge ends beside a writer that never pauses", "[transaction]") {
  const BusyWriter* beside = nullptr;
  int attempts = 0;
  Options options;
  options.merge = [&](const MergeInput&) -> absl::StatusOr<std::string> {
    if (++attempts > 20) return InternalError("starved");
    beside->LetWrite(2);
    return "merged";
  };
  Database test(options);
  const BusyWriter writer(*test.db, 1);
  beside = &writer;
  REQUIRE_OK(test.db->Merge("0", "operand").status());
}

TEST_CASE("a turn lapses if the transaction waits for a writer of its keys", "[transaction]") {
  Database test;
  int attempts = 0;
  REQUIRE_OK(test.db->RunTransaction([&](Transaction& transaction) {
    transaction.Set("key", "inside");
    absl::Status written;
    if (++attempts <= 4) std::thread([&] { written = test.db->Set("key", "outside"); }).join();
    return written;
  }));
  CHECK(attempts == 5);
  CHECK(*test.db->Get("key") == "inside");
}

}  // namespace nokv::turns_test
