// The functions of engine/c.h, through the shared library.
#include "engine/c.h"
#include "engine/vfs/scratch_directory.h"

#include <catch2/catch.hpp>

#include <string>
#include <string_view>

namespace nokv::c_api_test {
namespace {

// Takes an error. "" for none.
std::string Take(char* error) {
  const std::string text = error == nullptr ? "" : error;
  nokv_free(error);
  return text;
}

bool IsError(char* error, std::string_view code) { return Take(error).starts_with(code); }

struct Bench {
  vfs::ScratchDirectory scratch;
  nokv_db* db = nullptr;

  Bench() { REQUIRE(Take(nokv_open(scratch.Path("db").c_str(), nullptr, &db)).empty()); }

  ~Bench() { nokv_close(db); }

  Bench(const Bench&) = delete;
  Bench& operator=(const Bench&) = delete;

  void Set(std::string_view key, std::string_view value) const {
    REQUIRE(Take(nokv_set(db, key.data(), key.size(), value.data(), value.size())).empty());
  }

  std::string Get(std::string_view key, const nokv_snapshot* snapshot = nullptr) const {
    return GetFrom(db, key, snapshot);
  }

  static std::string GetFrom(nokv_db* from, std::string_view key, const nokv_snapshot* snapshot) {
    char* value = nullptr;
    size_t size = 0;
    REQUIRE(Take(nokv_get(from, snapshot, key.data(), key.size(), &value, &size)).empty());
    const std::string found = value == nullptr ? "(absent)" : std::string(value, size);
    nokv_free(value);
    return found;
  }
};

std::string Keys(nokv_iterator* iterator) {
  std::string keys;
  for (nokv_iterator_seek_to_first(iterator); nokv_iterator_valid(iterator) != 0;
       nokv_iterator_next(iterator)) {
    size_t size = 0;
    const char* const key = nokv_iterator_key(iterator, &size);
    keys.append(key, size).append(" ");
  }
  REQUIRE(Take(nokv_iterator_error(iterator)).empty());
  nokv_iterator_free(iterator);
  return keys;
}

TEST_CASE("C programs read and write bytes of any kind", "[c]") {
  const Bench bench;
  const std::string_view zeros("a\0b", 3);
  bench.Set(zeros, std::string_view("\0\xff", 2));
  bench.Set("empty", "");
  REQUIRE(bench.Get(zeros) == std::string("\0\xff", 2));
  REQUIRE(bench.Get("empty").empty());
  REQUIRE(bench.Get("a") == "(absent)");
  REQUIRE(Take(nokv_delete(bench.db, "empty", 5)).empty());
  REQUIRE(bench.Get("empty") == "(absent)");
  REQUIRE(Take(nokv_delete_range(bench.db, "a", 1, "b", 1)).empty());
  REQUIRE(bench.Get(zeros) == "(absent)");
  REQUIRE(Take(nokv_set_with_ttl(bench.db, "t", 1, "v", 1, 3'600'000)).empty());
  REQUIRE(bench.Get("t") == "v");
  REQUIRE(Take(nokv_sync(bench.db)).empty());
}

TEST_CASE("C programs get errors as texts that begin with a code", "[c]") {
  const Bench bench;
  REQUIRE(IsError(nokv_set(bench.db, nullptr, 0, "v", 1), "INVALID_ARGUMENT"));
  REQUIRE(IsError(nokv_set_with_ttl(bench.db, "k", 1, "v", 1, 0), "INVALID_ARGUMENT"));
  nokv_db* second = nullptr;
  const std::string path = bench.scratch.Path("db");
  REQUIRE(IsError(nokv_open(path.c_str(), nullptr, &second), "FAILED_PRECONDITION"));
  nokv_options* const options = nokv_options_create();
  nokv_options_set_create_if_missing(options, 0);
  REQUIRE(IsError(nokv_open(bench.scratch.Path("none").c_str(), options, &second), "NOT_FOUND"));
  nokv_options_free(options);
  REQUIRE(second == nullptr);
  nokv_free(nullptr);
  nokv_close(nullptr);
}

TEST_CASE("C programs use batches, snapshots and iterators", "[c]") {
  const Bench bench;
  bench.Set("old", "1");
  nokv_snapshot* const snapshot = nokv_snapshot_create(bench.db);
  nokv_batch* const batch = nokv_batch_create();
  nokv_batch_set(batch, "wrong", 5, "1", 1);
  nokv_batch_clear(batch);
  nokv_batch_set(batch, "a1", 2, "1", 1);
  nokv_batch_set(batch, "a2", 2, "2", 1);
  nokv_batch_set_with_ttl(batch, "b1", 2, "3", 1, 3'600'000);
  nokv_batch_delete(batch, "old", 3);
  nokv_batch_delete_range(batch, "x", 1, "y", 1);
  REQUIRE(Take(nokv_write(bench.db, batch)).empty());
  nokv_batch_free(batch);

  REQUIRE(bench.Get("old") == "(absent)");
  REQUIRE(bench.Get("old", snapshot) == "1");
  REQUIRE(Keys(nokv_iterator_create(bench.db, nullptr, nullptr, 0, nullptr, 0)) == "a1 a2 b1 ");
  REQUIRE(Keys(nokv_iterator_create(bench.db, nullptr, "a2", 2, "b1", 2)) == "a2 ");
  REQUIRE(Keys(nokv_iterator_create(bench.db, snapshot, nullptr, 0, nullptr, 0)) == "old ");
  REQUIRE(Keys(nokv_iterator_create_prefix(bench.db, nullptr, "a", 1)) == "a1 a2 ");
  nokv_snapshot_free(snapshot);

  nokv_iterator* const it = nokv_iterator_create_prefix(bench.db, nullptr, "a", 1);
  size_t size = 0;
  nokv_iterator_seek(it, "a11", 3);
  REQUIRE(std::string_view(nokv_iterator_value(it, &size), 1) == "2");
  nokv_iterator_prev(it);
  REQUIRE(std::string_view(nokv_iterator_value(it, &size), 1) == "1");
  nokv_iterator_seek_for_prev(it, "zz", 2);
  REQUIRE(std::string_view(nokv_iterator_key(it, &size), 2) == "a2");
  nokv_iterator_seek_to_last(it);
  nokv_iterator_next(it);
  REQUIRE(nokv_iterator_valid(it) == 0);
  nokv_iterator_free(it);
}

TEST_CASE("C programs use transactions", "[c]") {
  const Bench bench;
  bench.Set("k", "1");
  const auto run = [&](bool conflicts) {
    nokv_transaction* const transaction = nokv_transaction_begin(bench.db);
    char* value = nullptr;
    size_t size = 0;
    REQUIRE(Take(nokv_transaction_get(transaction, "k", 1, &value, &size)).empty());
    REQUIRE(std::string(value) == "1");
    nokv_free(value);
    nokv_transaction_set(transaction, "done", 4, "1", 1);
    nokv_transaction_delete(transaction, "x", 1);
    if (conflicts) bench.Set("k", "1");
    const std::string error = Take(nokv_transaction_commit(transaction));
    nokv_transaction_free(transaction);
    return error;
  };
  REQUIRE(run(true).starts_with("ABORTED"));
  REQUIRE(bench.Get("done") == "(absent)");
  REQUIRE(run(false).empty());
  REQUIRE(bench.Get("done") == "1");
}

TEST_CASE("C programs make checkpoints and backups", "[c]") {
  const Bench bench;
  bench.Set("k", "1");
  const std::string copy = bench.scratch.Path("copy");
  const std::string backups = bench.scratch.Path("backups");
  const std::string restored = bench.scratch.Path("restored");
  REQUIRE(Take(nokv_checkpoint(bench.db, copy.c_str())).empty());
  REQUIRE(IsError(nokv_checkpoint(bench.db, copy.c_str()), "ALREADY_EXISTS"));
  uint32_t id = 0;
  REQUIRE(Take(nokv_backup(bench.db, backups.c_str(), &id)).empty());
  REQUIRE(id == 1);
  REQUIRE(Take(nokv_backup(bench.db, backups.c_str(), nullptr)).empty());
  bench.Set("k", "2");
  REQUIRE(IsError(nokv_restore_backup(backups.c_str(), 9, restored.c_str()), "NOT_FOUND"));
  REQUIRE(Take(nokv_restore_backup(backups.c_str(), 1, restored.c_str())).empty());
  nokv_options* const options = nokv_options_create();
  nokv_options_set_read_only(options, 1);
  nokv_options_set_sync(options, 1);
  nokv_options_set_memory_bytes(options, 8 << 20);
  nokv_options_set_compression(options, 1);
  nokv_options_set_polling(options, 0);
  nokv_options_set_direct_reads(options, 0);
  for (const std::string& path : {copy, restored}) {
    nokv_db* db = nullptr;
    REQUIRE(Take(nokv_open(path.c_str(), options, &db)).empty());
    REQUIRE(Bench::GetFrom(db, "k", nullptr) == "1");
    REQUIRE(IsError(nokv_set(db, "k", 1, "3", 1), "FAILED_PRECONDITION"));
    nokv_close(db);
  }
  nokv_options_free(options);
}

}  // namespace
}  // namespace nokv::c_api_test
