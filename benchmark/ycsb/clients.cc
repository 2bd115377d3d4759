#include "benchmark/ycsb/clients.h"

#include "benchmark/ycsb/ticks.h"
#include "engine/base/clock.h"
#include "engine/base/random.h"

#include <algorithm>
#include <array>
#include <barrier>
#include <cstring>
#include <memory>
#include <span>
#include <string>
#include <thread>
#include <vector>

namespace nokv::bench {
namespace {

constexpr uint32_t kVerifyOneIn = 1000;
constexpr size_t kPoolBytes = 128 << 10;  // The pool fits into the processor's cache.
constexpr size_t kPoolStep = 8;

// Makes the values that one thread writes. Each value is a part of a pool of random bytes, and
// begins with the record's number.
class ValuePool {
 public:
  ValuePool(uint32_t value_size, uint64_t seed)
      : value_size_(value_size), bytes_(kPoolBytes + value_size, '\0') {
    Random random(seed);
    for (size_t i = 0; i + 8 <= bytes_.size(); i += 8) {
      const uint64_t word = random.Next();
      std::memcpy(bytes_.data() + i, &word, sizeof(word));
    }
  }

  std::string_view Next(uint64_t record) {
    offset_ = offset_ + kPoolStep < kPoolBytes ? offset_ + kPoolStep : 0;
    std::memcpy(bytes_.data() + offset_, &record, sizeof(record));
    return {bytes_.data() + offset_, value_size_};
  }

 private:
  const uint32_t value_size_;
  std::string bytes_;
  size_t offset_ = 0;
};

class Client {
 public:
  Client(Engine& engine, const Streams& streams, size_t number, uint32_t value_size, uint64_t seed)
      : session_(engine.NewSession()),
        stream_(streams.threads[number]),
        interval_nanos_(streams.interval_nanos),
        start_delay_nanos_(interval_nanos_ * number / streams.threads.size()),
        nanos_max_(streams.nanos_max == 0 ? UINT64_MAX : streams.nanos_max),
        ticks_max_(streams.nanos_max == 0 ? UINT64_MAX : TicksIn(streams.nanos_max)),
        keys_together_(streams.keys_together),
        value_size_(value_size),
        keeps_data_(engine.keeps_data()),
        values_(value_size, seed) {
    buffer_.reserve(size_t{value_size} * kScanRowsMax);
  }

  void Run() {
    const bool from_counter = MachineTickRate().from_counter;
    start_ticks_ = Ticks(from_counter);
    if (keys_together_ > 1) return ReadTogether(from_counter);
    const uint64_t start_nanos = MonotonicNanos();
    uint64_t due_nanos = start_nanos + start_delay_nanos_;
    for (const Operation& operation : stream_) {
      if (due_nanos - start_nanos > nanos_max_) break;
      const uint64_t late_nanos = interval_nanos_ > 0 ? WaitUntil(due_nanos) : 0;
      due_nanos += interval_nanos_;
      const uint64_t before = Ticks(from_counter);
      if (before - start_ticks_ > ticks_max_) break;
      absl::Status status = Execute(operation);
      latency_ticks_.Add(Ticks(from_counter) - before + TicksIn(late_nanos));
      if (!status.ok()) {
        error_ = std::move(status);
        break;
      }
    }
    end_ticks_ = Ticks(from_counter);
  }

  uint64_t start_ticks() const { return start_ticks_; }

  uint64_t end_ticks() const { return end_ticks_; }

  uint64_t user_bytes_written() const { return puts_ * (kKeyBytes + value_size_); }

  const Histogram& latency_ticks() const { return latency_ticks_; }

  const absl::Status& error() const { return error_; }

  // Raises `inserted_end`, and adds all inserts that were left out to `gaps`.
  void NoteInserts(ClientsResult* result) const {
    for (size_t i = 0; i < stream_.size(); ++i) {
      if (stream_[i].kind != OperationKind::kInsert) continue;
      if (i < latency_ticks_.count()) {
        result->inserted_end = std::max(result->inserted_end, uint64_t{stream_[i].record} + 1);
      } else {
        result->gaps.push_back(stream_[i]);
      }
    }
  }

 private:
  // Reads keys_together_ keys in each call. The latency of a key is that of its call.
  void ReadTogether(bool from_counter) {
    std::span<const Operation> rest = stream_;
    while (!rest.empty() && error_.ok()) {
      const auto batch = rest.first(std::min(keys_together_, rest.size()));
      rest = rest.subspan(batch.size());
      const uint64_t before = Ticks(from_counter);
      if (before - start_ticks_ > ticks_max_) break;
      error_ = ReadMany(batch);
      const uint64_t ticks = Ticks(from_counter) - before;
      for (size_t i = 0; i < batch.size(); ++i) latency_ticks_.Add(ticks);
    }
    end_ticks_ = Ticks(from_counter);
  }

  absl::Status ReadMany(std::span<const Operation> batch) {
    std::array<std::string_view, kKeysTogether> keys;
    for (size_t i = 0; i < batch.size(); ++i) keys[i] = batch[i].key();
    ASSIGN_OR_RETURN(const bool found,
                     session_->GetMany(std::span(keys).first(batch.size()), many_buffers_));
    if (!found) return DataLossError("one of {} records is missing", batch.size());
    if (!IsVerified()) return absl::OkStatus();
    for (size_t i = 0; i < batch.size(); ++i) {
      RETURN_IF_ERROR(CheckValue(batch[i], many_buffers_[i]));
    }
    return absl::OkStatus();
  }

  // Returns how much too late it is: earlier operations took too long, or the thread woke up late.
  static uint64_t WaitUntil(uint64_t nanos) {
    uint64_t now = MonotonicNanos();
    for (; now < nanos; now = MonotonicNanos()) {
      SystemClock().SleepFor(absl::Nanoseconds(nanos - now));
    }
    return now - nanos;
  }

  static uint64_t TicksIn(uint64_t nanos) {
    if (nanos == 0) return 0;
    return static_cast<uint64_t>(static_cast<double>(nanos) / MachineTickRate().nanos_per_tick);
  }

  absl::Status Execute(const Operation& operation) {
    switch (operation.kind) {
      case OperationKind::kRead:
        return Read(operation);
      case OperationKind::kUpdate:
      case OperationKind::kInsert:
        return Put(operation);
      case OperationKind::kScan:
        return Scan(operation);
      case OperationKind::kReadModifyWrite:
        RETURN_IF_ERROR(Read(operation));
        return Put(operation);
    }
    return absl::OkStatus();
  }

  absl::Status Put(const Operation& operation) {
    ++puts_;
    return session_->Put(operation.key(), values_.Next(operation.record));
  }

  absl::Status Read(const Operation& operation) {
    ASSIGN_OR_RETURN(const bool found, session_->Get(operation.key(), &buffer_));
    if (!found) return DataLossError("record {} is missing", operation.record);
    return IsVerified() ? CheckValue(operation, buffer_) : absl::OkStatus();
  }

  absl::Status Scan(const Operation& operation) {
    ASSIGN_OR_RETURN(const uint32_t rows,
                     session_->Scan(operation.key(), operation.rows, &buffer_));
    if (rows == 0) return DataLossError("record {} is missing", operation.record);
    if (!IsVerified()) return absl::OkStatus();
    if (buffer_.size() != size_t{rows} * value_size_) {
      return DataLossError("a scan of {} rows from record {} has {} bytes instead of {}", rows,
                           operation.record, buffer_.size(), size_t{rows} * value_size_);
    }
    return CheckIdentity(operation, buffer_);
  }

  bool IsVerified() {
    if (--reads_to_verification_ != 0) return false;
    reads_to_verification_ = kVerifyOneIn;
    return keeps_data_;
  }

  absl::Status CheckValue(const Operation& operation, std::string_view value) const {
    if (value.size() == value_size_) return CheckIdentity(operation, value);
    return DataLossError("record {} was read with {} bytes instead of {}", operation.record,
                         value.size(), value_size_);
  }

  // Checks that the value begins with the number of the requested record.
  static absl::Status CheckIdentity(const Operation& operation, std::string_view value) {
    uint64_t signature;
    std::memcpy(&signature, value.data(), sizeof(signature));
    if (signature == operation.record) return absl::OkStatus();
    return DataLossError("record {} was read with the value of record {}", operation.record,
                         signature);
  }

  const std::unique_ptr<Session> session_;
  const std::vector<Operation>& stream_;
  const uint64_t interval_nanos_;
  const uint64_t start_delay_nanos_;  // So that the threads take turns.
  const uint64_t nanos_max_;
  const uint64_t ticks_max_;
  const size_t keys_together_;
  const uint32_t value_size_;
  const bool keeps_data_;
  ValuePool values_;
  std::string buffer_;
  std::array<std::string, kKeysTogether> many_buffers_;
  uint32_t reads_to_verification_ = 1;  // The first read is verified, even in a short run.
  uint64_t puts_ = 0;
  Histogram latency_ticks_;
  uint64_t start_ticks_ = 0;
  uint64_t end_ticks_ = 0;
  absl::Status error_;
};

}  // namespace

ClientsResult RunClients(Engine& engine, const Streams& streams, uint32_t value_size,
                         uint64_t seed) {
  const double nanos_per_tick = MachineTickRate().nanos_per_tick;
  std::vector<std::unique_ptr<Client>> clients;
  for (size_t i = 0; i < streams.threads.size(); ++i) {
    clients.push_back(std::make_unique<Client>(engine, streams, i, value_size, seed + i));
  }
  std::barrier gate(static_cast<std::ptrdiff_t>(clients.size()));
  std::vector<std::thread> threads;
  for (const auto& client : clients) {
    threads.emplace_back([&gate, &client] {
      gate.arrive_and_wait();
      client->Run();
    });
  }
  for (std::thread& thread : threads) thread.join();

  ClientsResult result;
  uint64_t start = clients.front()->start_ticks();
  uint64_t end = start;
  for (const auto& client : clients) {
    start = std::min(start, client->start_ticks());
    end = std::max(end, client->end_ticks());
    result.latency_ticks.Merge(client->latency_ticks());
    result.user_bytes_written += client->user_bytes_written();
    client->NoteInserts(&result);
    if (client->error().ok()) continue;
    if (++result.errors == 1) result.first_error = client->error();
  }
  std::erase_if(result.gaps,
                [&](const Operation& gap) { return gap.record >= result.inserted_end; });
  result.seconds = static_cast<double>(end - start) * nanos_per_tick * 1e-9;
  result.operations = result.latency_ticks.count();
  return result;
}

}  // namespace nokv::bench
