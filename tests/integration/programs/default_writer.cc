// Writes keys to an embedded database with default options, and is killed after the last one.
//
// usage: default_writer DIRECTORY c|c++ set|batch|transaction KEY...
//
// The value of each key is the key, repeated 100 times.
#include "engine/c.h"
#include "engine/db.h"

#include <fmt/format.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string>
#include <string_view>

namespace {

std::string ValueOf(std::string_view key) {
  std::string value;
  for (int i = 0; i < 100; ++i) value += key;
  return value;
}

void Must(const char* error) {
  if (error == nullptr) return;
  fmt::print(stderr, "{}\n", error);
  std::_Exit(1);
}

void Must(const absl::Status& status) { Must(status.ok() ? nullptr : status.ToString().c_str()); }

void Write(nokv_db* db, std::string_view call, std::string_view key) {
  const std::string value = ValueOf(key);
  if (call == "set") {
    Must(nokv_set(db, key.data(), key.size(), value.data(), value.size()));
  } else if (call == "batch") {
    nokv_batch* const batch = nokv_batch_create();
    nokv_batch_set(batch, key.data(), key.size(), value.data(), value.size());
    Must(nokv_write(db, batch));
    nokv_batch_free(batch);
  } else {
    nokv_transaction* const transaction = nokv_transaction_begin(db);
    nokv_transaction_set(transaction, key.data(), key.size(), value.data(), value.size());
    Must(nokv_transaction_commit(transaction));
    nokv_transaction_free(transaction);
  }
}

absl::Status Write(nokv::DB& db, std::string_view call, std::string_view key) {
  if (call == "set") return db.Set(key, ValueOf(key));
  if (call == "batch") {
    nokv::WriteBatch batch;
    batch.Set(key, ValueOf(key));
    return db.Write(batch);
  }
  const std::unique_ptr<nokv::Transaction> transaction = db.BeginTransaction();
  transaction->Set(key, ValueOf(key));
  return transaction->Commit();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 5) Must("usage: default_writer DIRECTORY c|c++ set|batch|transaction KEY...");
  const std::span<char*> keys(argv + 4, argv + argc);
  // The program ends by a signal, because closing the database would sync it.
  if (std::string_view(argv[2]) == "c") {
    nokv_db* db = nullptr;
    Must(nokv_open(argv[1], nullptr, &db));
    for (const char* const key : keys) Write(db, argv[3], key);
    return std::raise(SIGKILL);
  }
  const auto db = nokv::DB::Open({.directory = argv[1]});
  Must(db.status());
  for (const char* const key : keys) Must(Write(**db, argv[3], key));
  return std::raise(SIGKILL);
}
