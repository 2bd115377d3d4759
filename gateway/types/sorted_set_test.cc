// Sorted sets over the real engine.
#include "gateway/backend/object_encoding.h"
#include "gateway/server/test_embedded.h"
#include "gateway/types/test_over_engine.h"
#include "gateway/types/test_rank_index.h"
#include "gateway/types/testing/test_random_sorted_set.h"

#include <map>
#include <set>

namespace nokv::types::sorted_set_test {
namespace {

// Returns the records of all collections that objects own.
StoredRecords ReadStored(server::EmbeddedServer& server) {
  for (int i = 0; i < 30; ++i) server.Run();  // Removes the records of dropped collections.
  StoredRecords records;
  const std::unique_ptr<Iterator> stored =
      server.storage.db->NewIterator({.snapshot = nullptr,
                                      .lower_bound = backend::SpaceStart(backend::kObjectSpace, 0),
                                      .upper_bound = backend::SpaceEnd(backend::kObjectSpace, 0)});
  for (stored->SeekToFirst(); stored->Valid(); stored->Next()) {
    if (!backend::IsRecordKey(stored->key())) continue;
    records.emplace(stored->key(), stored->value());
  }
  return records;
}

TEST_CASE("sorted sets agree with a model after random commands", "[types]") {
  const uint64_t seed = GENERATE(1, 2, 3);
  CAPTURE(seed);
  int levels = 0;
  CompareOverEngine<RandomSortedSets>(
      seed, /*steps=*/1000, [&levels](server::EmbeddedServer& server) {
        levels = std::max(levels, CheckAllCounts(ReadStored(server)));
      });
  CHECK(levels >= 2);
}

TEST_CASE("ranks stay right if another command of the batch fails", "[types]") {
  server::EmbeddedServer server;
  const auto add = [&](int first, int end) {
    std::vector<std::string> words = {"ZADD", "z"};
    for (int i = first; i < end; ++i) {
      words.push_back(std::to_string(i));
      words.push_back("member" + std::to_string(i));
    }
    server.Add(1, words);
  };
  add(0, 10'000);
  server.Run();
  // The header of this list is too short.
  const backend::Object damaged{
      .type = backend::ObjectType::kList, .collection = {.id = 999}, .payload = "?"};
  std::string encoded;
  backend::EncodeObject(damaged, &encoded);
  REQUIRE(server.storage.db->Set(backend::EncodeObjectKey(0, "damaged"), encoded).ok());
  for (int round = 0; round < 20; ++round) {
    CAPTURE(round);
    server.TakeReplies(1);
    const int first = 10'000 + 100 * round;
    add(first, first + 50);
    if (round % 3 == 2) server.Add(2, {"LLEN", "damaged"});
    add(first + 50, first + 100);
    server.Add(1, {"ZRANK", "z", "member" + std::to_string(first + 99)});
    server.Run();
    CHECK(server.TakeReplies(1) == ":50\r\n:50\r\n:" + std::to_string(first + 99) + "\r\n");
    CHECK(server.TakeReplies(2).starts_with("-") == (round % 3 == 2));
  }
  CheckAllCounts(ReadStored(server));
}

// A sorted set that is changed in many batches.
struct BusySet {
  explicit BusySet(uint64_t seed) : random(seed) {
    while (scores.size() < 5000) Change(1000);
  }

  void Change(uint64_t commands) {
    for (uint64_t i = 0; i < commands; ++i) {
      const std::string member = std::to_string(random.Uniform(8000));
      if (const auto old = scores.extract(member)) order.erase({old.mapped(), member});
      if (random.OneIn(5)) {
        server.Add(1, {"ZREM", "z", member});
        continue;
      }
      scores[member] = random.Uniform(3000);
      order.emplace(scores[member], member);
      server.Add(1, {"ZADD", "z", std::to_string(scores[member]), member});
    }
    server.Run();
    REQUIRE(server.TakeReplies(1).find('-') == std::string::npos);
  }

  void PopFirst() {
    REQUIRE(server({"ZPOPMIN", "z"}).find("\n" + order.begin()->second + "\r\n$") !=
            std::string::npos);
    scores.erase(order.extract(order.begin()).value().second);
  }

  bool HasJournal() {
    const StoredRecords records = ReadStored(server);
    return std::any_of(records.begin(), records.end(), [](const auto& record) {
      return record.first[backend::kRecordPrefixBytes] == 'j';
    });
  }

  void BeginJournal() {
    for (int i = 0; i < 25; ++i) Change(60);
    if (!HasJournal()) Change(60);  // The last batch may have filled the journal.
    REQUIRE(HasJournal());
  }

  // A journal that is read from its records ends with the first search.
  void CheckRanksAfterRestart(const std::string& key = "z") {
    server.Reopen();
    CheckRanks(key);
  }

  void CheckRanks(const std::string& key = "z") {
    for (int i = 0; i < 5; ++i) {
      const uint64_t rank = random.Uniform(order.size());
      const std::string& member = std::next(order.begin(), static_cast<ptrdiff_t>(rank))->second;
      const std::string text = std::to_string(rank);
      REQUIRE(server({"ZRANK", key, member}) == ":" + text + "\r\n");
      REQUIRE(server({"ZRANGE", key, text, text}).ends_with("\n" + member + "\r\n"));
    }
  }

  Random random;
  server::EmbeddedServer server;
  std::map<std::string, uint64_t> scores;
  std::set<std::pair<uint64_t, std::string>> order;
};

TEST_CASE("a busy sorted set has right ranks, whenever its changes are counted", "[types]") {
  const uint64_t seed = GENERATE(1, 2);
  CAPTURE(seed);
  BusySet set(seed);
  int journals = 0;
  for (int round = 0; round < 20; ++round) {
    CAPTURE(round);
    for (uint64_t batches = 20 + set.random.Uniform(60); batches > 0; --batches) {
      set.Change(set.random.OneIn(20) ? 1 : 50 + set.random.Uniform(50));
      if (set.random.OneIn(10)) set.PopFirst();
      if (set.random.OneIn(10)) set.CheckRanks();
      if (set.random.OneIn(200)) set.server.Reopen();
    }
    if (set.HasJournal()) ++journals;
    set.CheckRanks();
    set.CheckRanksAfterRestart();
    REQUIRE_FALSE(set.HasJournal());
    REQUIRE(CheckAllCounts(ReadStored(set.server)) == 2);
  }
  CHECK(journals >= 10);
}

TEST_CASE("the journal of a sorted set", "[types]") {
  BusySet set(1);
  set.BeginJournal();
  backend::Fixture& storage = set.server.storage;
  SECTION("is copied and renamed with the set") {
    REQUIRE(set.server({"COPY", "z", "copy"}) == ":1\r\n");
    REQUIRE(set.server({"RENAME", "z", "other"}) == "+OK\r\n");
    set.CheckRanks("copy");
    set.CheckRanks("other");
    set.CheckRanksAfterRestart("other");
  }
  SECTION("goes on while ranks are read") {
    set.CheckRanks();
    CHECK(set.HasJournal());
    set.CheckRanksAfterRestart();
  }
  SECTION("may have a boundary that is removed and added again, with searches in between") {
    for (const auto& [member, score] : set.scores) {
      set.server.Add(1, {"ZREM", "z", member});
      set.server.Add(1, {"ZRANK", "z", set.order.rbegin()->second});
      set.server.Add(1, {"ZADD", "z", std::to_string(score), member});
      if (set.random.OneIn(10)) set.server.Run();
    }
    set.server.Run();
    set.server.TakeReplies(1);
    set.CheckRanks();
    set.CheckRanksAfterRestart();
  }
  SECTION("is counted for readers, even if the disk is full") {
    if (GENERATE(false, true)) set.server.Reopen();
    storage.FillDisk();
    set.CheckRanks();
    set.server.Add(1, {"MULTI"});
    set.server.Add(1, {"DEL", "filler0"});
    set.server.Add(1, {"ZRANK", "z", set.order.rbegin()->second});
    set.server.Add(1, {"EXEC"});
    set.server.Run();
    CHECK(set.server.TakeReplies(1).ends_with(fmt::format(":1\r\n:{}\r\n", set.order.size() - 1)));
    set.CheckRanks();
    CHECK(set.HasJournal());
    storage.memory.SetCapacityBytes(UINT64_MAX / 2);
    set.CheckRanksAfterRestart();
  }
  SECTION("raises the version of an older database") {
    set.CheckRanksAfterRestart();
    std::string format;
    REQUIRE(storage.db->Get(ReadOptions{}, backend::FormatKey(), &format).value());
    REQUIRE(storage.db->Set(backend::FormatKey(), '\x02' + format.substr(1)).ok());
    set.server.Reopen();
    set.BeginJournal();
    REQUIRE(storage.db->Get(ReadOptions{}, backend::FormatKey(), &format).value());
    CHECK(format[0] == '\x03');
    set.CheckRanksAfterRestart();
  }
  CHECK_FALSE(set.HasJournal());
  CHECK(CheckAllCounts(ReadStored(set.server)) == 2);
}

}  // namespace
}  // namespace nokv::types::sorted_set_test
