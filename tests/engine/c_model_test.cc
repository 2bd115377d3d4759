// Random operations through the functions of engine/c.h, compared with a map. Each round runs in a
// process of its own, which is killed while its database is open. The next round must find all that
// was acknowledged.
#include "engine/base/random.h"
#include "engine/c.h"
#include "engine/vfs/scratch_directory.h"

#include <catch2/catch.hpp>

#include <csignal>
#include <cstring>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <sys/wait.h>
#include <unistd.h>

namespace nokv::c_model_test {
namespace {

using Rows = std::map<std::string, std::string>;

constexpr int64_t kDayMs = 86'400'000;

int complaints = -1;  // In the child process: a pipe to the test.

// Only for the child process, where the assertions of the test can't be used.
void Expect(bool is_true, const char* what) {
  if (is_true) return;
  ::_exit(::write(complaints, what, std::strlen(what)) < 0 ? 2 : 1);
}

void ExpectOk(char* error) { Expect(error == nullptr, error); }

Rows ReadRows(nokv_iterator* iterator, bool is_reverse) {
  Rows rows;
  is_reverse ? nokv_iterator_seek_to_last(iterator) : nokv_iterator_seek_to_first(iterator);
  while (nokv_iterator_valid(iterator) != 0) {
    size_t key_size = 0;
    size_t value_size = 0;
    const char* const key = nokv_iterator_key(iterator, &key_size);
    const char* const value = nokv_iterator_value(iterator, &value_size);
    const auto row = rows.emplace(std::string(key, key_size), std::string(value, value_size));
    Expect(row.second && row.first == (is_reverse ? rows.begin() : std::prev(rows.end())), "order");
    is_reverse ? nokv_iterator_prev(iterator) : nokv_iterator_next(iterator);
  }
  ExpectOk(nokv_iterator_error(iterator));
  nokv_iterator_free(iterator);
  return rows;
}

void ExpectValue(const Rows& rows, const std::string& key, char* value, size_t size) {
  const auto found = rows.find(key);
  Expect((value != nullptr) == (found != rows.end()), "whether a key exists");
  Expect(value == nullptr || found->second == std::string_view(value, size), "a value");
  nokv_free(value);
}

// Changes `rows`, and the database unless it is null. The same seed gives the same changes.
class Round {
 public:
  Round(uint64_t seed, Rows& rows, nokv_db* db) : random_(seed), rows_(rows), db_(db) {}

  void Run() {
    for (uint64_t step = 500 + random_.Uniform(1500); step > 0; --step) {
      switch (random_.Uniform(10)) {
        case 0:
          WriteBatch();
          break;
        case 1:
          RunTransaction();
          break;
        case 2:
          Read();
          break;
        default:
          WriteOne();
      }
    }
  }

 private:
  std::string Key() { return std::string("k\0", 2) + std::to_string(100 + random_.Uniform(900)); }

  std::string Value() {
    const uint64_t size = random_.Uniform(random_.OneIn(3) ? 4000 : 40);
    return std::string(size, static_cast<char>(random_.Uniform(256)));
  }

  void WriteOne() {
    const std::string key = Key();
    const std::string value = Value();
    const uint64_t kind = random_.Uniform(5);
    if (kind == 0) {
      rows_.erase(key);
    } else {
      rows_[key] = value;
    }
    if (db_ == nullptr) return;
    const char* const k = key.data();
    ExpectOk(kind == 0   ? nokv_delete(db_, k, key.size())
             : kind == 1 ? nokv_set_with_ttl(db_, k, key.size(), value.data(), value.size(), kDayMs)
                         : nokv_set(db_, k, key.size(), value.data(), value.size()));
  }

  void WriteBatch() {
    nokv_batch* const batch = nokv_batch_create();
    for (uint64_t count = random_.Uniform(8); count > 0; --count) {
      const std::string key = Key();
      if (random_.OneIn(20)) {
        const std::string start = key.substr(0, key.size() - 1);
        rows_.erase(rows_.lower_bound(start), rows_.lower_bound(key));
        nokv_batch_delete_range(batch, start.data(), start.size(), key.data(), key.size());
      } else if (random_.OneIn(4)) {
        rows_.erase(key);
        nokv_batch_delete(batch, key.data(), key.size());
      } else {
        const std::string& value = rows_[key] = Value();
        nokv_batch_set(batch, key.data(), key.size(), value.data(), value.size());
      }
    }
    if (db_ != nullptr) ExpectOk(nokv_write(db_, batch));
    nokv_batch_free(batch);
  }

  // Reads one key and writes another. Sometimes the first is deleted before the commit.
  void RunTransaction() {
    const std::string read = Key();
    const std::string key = Key();
    const std::string value = Value();
    const bool has_conflict = random_.OneIn(3);
    if (db_ != nullptr) {
      nokv_transaction* const transaction = nokv_transaction_begin(db_);
      char* found = nullptr;
      size_t size = 0;
      ExpectOk(nokv_transaction_get(transaction, read.data(), read.size(), &found, &size));
      ExpectValue(rows_, read, found, size);
      nokv_transaction_set(transaction, key.data(), key.size(), value.data(), value.size());
      if (has_conflict) ExpectOk(nokv_delete(db_, read.data(), read.size()));
      char* const error = nokv_transaction_commit(transaction);
      const std::string_view text = error == nullptr ? "" : error;
      Expect(has_conflict ? text.starts_with("ABORTED") : text.empty(), "the end of a transaction");
      nokv_free(error);
      nokv_transaction_free(transaction);
    }
    if (has_conflict) {
      rows_.erase(read);
    } else {
      rows_[key] = value;
    }
  }

  // Reads a key and its neighbours, at a snapshot or in the newest state.
  void Read() {
    const std::string key = Key();
    const bool is_old = random_.OneIn(2);
    const bool is_reverse = random_.OneIn(2);
    const bool renews = random_.OneIn(30);
    if (db_ == nullptr) return;
    if (snapshot_ == nullptr || renews) {
      nokv_snapshot_free(snapshot_);
      snapshot_ = nokv_snapshot_create(db_);
      old_rows_ = rows_;
    }
    const Rows& rows = is_old ? old_rows_ : rows_;
    const nokv_snapshot* const snapshot = is_old ? snapshot_ : nullptr;
    char* found = nullptr;
    size_t size = 0;
    ExpectOk(nokv_get(db_, snapshot, key.data(), key.size(), &found, &size));
    ExpectValue(rows, key, found, size);
    const std::string prefix = key.substr(0, key.size() - 1);
    nokv_iterator* const iterator =
        nokv_iterator_create_prefix(db_, snapshot, prefix.data(), prefix.size());
    const Rows expected(rows.lower_bound(prefix), rows.lower_bound(prefix + '\xff'));
    Expect(ReadRows(iterator, is_reverse) == expected, "the rows with a prefix");
  }

  Random random_;
  Rows& rows_;
  nokv_db* const db_;
  nokv_snapshot* snapshot_ = nullptr;  // Ends with the process.
  Rows old_rows_;                      // At the snapshot.
};

[[noreturn]] void RunAndDie(const std::string& directory, uint64_t seed, Rows rows) {
  nokv_options* const options = nokv_options_create();
  nokv_options_set_sync(options, 0);
  nokv_options_set_memory_bytes(options, 1 << 20);  // Each round has several flushes.
  nokv_options_set_compression(options, static_cast<int>(seed % 2));
  nokv_db* db = nullptr;
  ExpectOk(nokv_open(directory.c_str(), options, &db));
  Expect(ReadRows(nokv_iterator_create(db, nullptr, "", 0, "", 0), false) == rows,
         "the rows after a crash");
  Round(seed, rows, db).Run();
  ::raise(SIGKILL);
  ::_exit(2);
}

TEST_CASE("C programs see what a map would hold, also after they were killed", "[c]") {
  const vfs::ScratchDirectory scratch;
  Rows rows;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    complaints = ends[1];
    const pid_t child = ::fork();
    REQUIRE(child >= 0);
    if (child == 0) RunAndDie(scratch.Path("db"), seed, rows);
    ::close(ends[1]);
    char wrong[512] = {};
    const ssize_t wrong_bytes = ::read(ends[0], wrong, sizeof(wrong) - 1);
    ::close(ends[0]);
    int status = 0;
    REQUIRE(::waitpid(child, &status, 0) == child);
    INFO("wrong: " << wrong);
    REQUIRE(wrong_bytes == 0);
    REQUIRE((WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL));
    Round(seed, rows, nullptr).Run();
  }
  CHECK(rows.size() > 300);
}

}  // namespace
}  // namespace nokv::c_model_test
