// Not a database: reads copy values from an array in memory, and writes do nothing. The place of a
// value is computed from its key, so there is no index to search. What remains is the time that
// the machine needs to copy the values, which every engine needs too.
#include "benchmark/ycsb/engines/engines.h"
#include "benchmark/ycsb/operations.h"
#include "engine/base/machine_memory.h"
#include "engine/base/prefetch.h"
#include "engine/base/zeroed_memory.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <functional>
#include <utility>

namespace nokv::bench {
namespace {

struct Values {
  std::unique_ptr<ZeroedMemory> memory;
  uint64_t count;  // Below 2^32.
  size_t bytes_each;
  ArrayOrder order;

  uint64_t IndexOf(uint64_t hash) const { return (hash >> 32) * count >> 32; }

  uint64_t RowOf(std::string_view key) const { return IndexOf(std::hash<std::string_view>{}(key)); }

  const char* At(uint64_t row) const {
    constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
    const uint64_t index =
        order == ArrayOrder::kSorted ? std::min(row, count - 1) : IndexOf(row * kGoldenRatio);
    return static_cast<const char*>(memory->data()) + index * bytes_each;
  }
};

class ArraySession final : public Session {
 public:
  explicit ArraySession(const Values& values) : values_(values) {}

  absl::Status Put(std::string_view, std::string_view) override { return absl::OkStatus(); }

  absl::StatusOr<bool> Get(std::string_view key, std::string* value) override {
    return GetMany({&key, 1}, {value, 1});
  }

  absl::StatusOr<bool> GetMany(std::span<const std::string_view> keys,
                               std::span<std::string> values) override {
    for (size_t i = 0; i < keys.size(); ++i) places_.at(i) = values_.At(values_.RowOf(keys[i]));
    Read(keys.size(), [&](size_t i, std::string_view value) { values[i].assign(value); });
    return true;
  }

  absl::StatusOr<uint32_t> Scan(std::string_view first, uint32_t rows,
                                std::string* values) override {
    const uint64_t first_row = values_.RowOf(first);
    for (size_t i = 0; i < rows; ++i) places_.at(i) = values_.At(first_row + i);
    values->clear();
    Read(rows, [&](size_t, std::string_view value) { values->append(value); });
    return rows;
  }

 private:
  // Passes the values at the first `count` places to `copy`.
  template <typename Copy>
  void Read(size_t count, Copy copy) const {
    // Three are slower. Prefetching the pages of more values first gains nothing.
    constexpr size_t kValuesAhead = 6;
    const size_t bytes = values_.bytes_each;
    for (size_t i = 0, fetched = 0; i < count; ++i) {
      for (; fetched < std::min(count, i + kValuesAhead); ++fetched) {
        PrefetchBytesForLater(places_[fetched], bytes);
      }
      copy(i, {places_[i], bytes});
    }
  }

  const Values& values_;
  std::array<const char*, kScanRowsMax> places_ = {};
};

class ArrayEngine final : public Engine {
 public:
  explicit ArrayEngine(Values values) : values_(std::move(values)) {}

  std::unique_ptr<Session> NewSession() override { return std::make_unique<ArraySession>(values_); }

  bool keeps_data() const override { return false; }

 private:
  const Values values_;
};

}  // namespace

EngineOr OpenArray(const EngineOptions& options, ArrayOrder order) {
  const uint64_t bytes = options.records * options.value_bytes;
  auto memory = bytes <= MemoryLimitBytes() / 2 ? ZeroedMemory::Allocate(bytes) : nullptr;
  if (memory == nullptr) {
    return ResourceExhaustedError(
        "an array of {} MiB doesn't fit into half of the memory; lower --records", bytes >> 20);
  }
  std::memset(memory->data(), 'v', bytes);  // Pages that were never written would all be the same.
  return std::make_unique<ArrayEngine>(
      Values{std::move(memory), options.records, options.value_bytes, order});
}

}  // namespace nokv::bench
