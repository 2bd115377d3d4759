// Runs batches of functions with an EmbeddedBackend over the real engine, on a file system in
// memory. For tests.
//
// Thread-safety: none.
#pragma once

#include "engine/base/executor.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "gateway/backend/embedded.h"
#include "gateway/backend/key_encoding.h"

#include <catch2/catch.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::backend {

using Body = std::function<absl::Status(Keyspace&)>;

// A batch of functions instead of commands.
class TestBatch final : public CommandBatch {
 public:
  explicit TestBatch(std::vector<Body> bodies)
      : bodies_(std::move(bodies)), failures_(bodies_.size()) {}

  size_t size() const override { return bodies_.size(); }

  Traits TraitsOf(size_t) const override { return {.client = 1, .may_write = true}; }

  void NameKeys(size_t, std::vector<KeyUse>* keys) const override {
    keys->insert(keys->end(), named_.begin(), named_.end());
  }

  // After this call, NameKeys() returns these keys for each command.
  void Name(std::vector<KeyUse> keys) { named_ = std::move(keys); }

  absl::Status Run(size_t index, Keyspace& keyspace) override { return bodies_[index](keyspace); }

  void Fail(size_t index, const absl::Status& cause) override { failures_[index] = cause; }

  const absl::Status& failure(size_t index) const { return failures_[index]; }

 private:
  std::vector<Body> bodies_;
  std::vector<KeyUse> named_;
  std::vector<absl::Status> failures_;
};

inline Body Put(int database, const std::string& key, const std::string& value,
                uint64_t expiry_ms = 0) {
  return [=](Keyspace& keyspace) {
    return keyspace.Put(database, key, {.expiry_ms = expiry_ms, .payload = keyspace.Keep(value)});
  };
}

inline Body Remove(int database, const std::string& key) {
  return [=](Keyspace& keyspace) { return keyspace.Remove(database, key).status(); };
}

inline Body Clear(std::optional<int> database) {
  return [=](Keyspace& keyspace) { return keyspace.Clear(database); };
}

class Fixture {
 public:
  explicit Fixture(uint64_t reserve = 0) : reserve_bytes(reserve) { Open(); }

  void Open() {
    Options options;
    options.directory = "/db";
    options.durability = Durability::kProcess;
    options.memory_bytes = 8 << 20;
    options.reserve_bytes = reserve_bytes;
    options.segment_bytes_max = 1 << 20;
    options.environment = {.files = &faults, .clock = &clock, .executor = &executor};
    auto opened = DB::Open(options);
    REQUIRE(opened.ok());
    db = *std::move(opened);
    auto created = EmbeddedBackend::Create(*db, clock, /*cache_bytes=*/64 << 10);
    REQUIRE(created.ok());
    backend = *std::move(created);
  }

  // Simulates a kill and a restart of the process.
  void Reopen() {
    executor.Clear();
    backend.reset();
    db.reset();
    Open();
  }

  // Returns the status of each command.
  std::vector<absl::Status> Run(std::vector<Body> bodies, std::vector<KeyUse> named = {}) {
    TestBatch commands(std::move(bodies));
    commands.Name(std::move(named));
    bool is_done = false;
    backend->Execute(commands, [&] { is_done = true; });
    CHECK(is_done);
    executor.RunUntilIdle();
    std::vector<absl::Status> failures;
    for (size_t i = 0; i < commands.size(); ++i) failures.push_back(commands.failure(i));
    return failures;
  }

  std::optional<std::string> Get(int database, std::string_view key) {
    std::optional<std::string> value;
    Run({[&](Keyspace& keyspace) -> absl::Status {
      ASSIGN_OR_RETURN(const Object* object, keyspace.Find(database, key));
      if (object != nullptr) value = std::string(object->payload);
      return absl::OkStatus();
    }});
    return value;
  }

  // Number of objects in the engine, to compare with the count.
  uint64_t StoredObjects(int database) { return StoredRecords(kObjectSpace, database); }

  uint64_t ExpiryRecords(int database) { return StoredRecords(kExpirySpace, database); }

  uint64_t StoredRecords(char space, int database) {
    uint64_t count = 0;
    const auto iterator = db->NewIterator({.snapshot = nullptr,
                                           .lower_bound = SpaceStart(space, database),
                                           .upper_bound = SpaceEnd(space, database)});
    for (iterator->SeekToFirst(); iterator->Valid(); iterator->Next()) ++count;
    return count;
  }

  // Stores large values until a write fails.
  void FillDisk() {
    memory.SetCapacityBytes(memory.UsedBytes() + (8 << 20));
    for (int i = 0; i < 10'000; ++i) {
      const std::string key = "filler" + std::to_string(i);
      if (!Run({Put(0, key, std::string(4000, 'x'))})[0].ok()) return;
    }
    FAIL("the disk does not get full");
  }

  uint64_t now() { return clock.WallMillis(); }

  const uint64_t reserve_bytes;

  vfs::MemFileSystem memory;
  vfs::FaultFileSystem faults{memory};
  ManualClock clock;
  ManualExecutor executor;
  std::unique_ptr<DB> db;
  std::unique_ptr<EmbeddedBackend> backend;
};

}  // namespace nokv::backend
