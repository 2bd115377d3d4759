// Keeps the data of an embedded database within its limit (README.md).
//
// Thread-safety: as SizeLimit.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "engine/db.h"
#include "gateway/backend/eviction/data_size.h"
#include "gateway/backend/eviction/size_limit.h"
#include "gateway/backend/eviction/usage_table.h"
#include "gateway/backend/eviction/victims.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace nokv::backend {

// The data that an Evictor shrinks.
class Evictable {
 public:
  virtual ~Evictable() = default;

  // The sum over the clients' databases.
  virtual KeyCounts ClientKeys() const = 0;

  // Removes some records of dropped collections. Returns false if there were none.
  virtual absl::StatusOr<bool> RemoveGarbage() = 0;

  // Removes the keys with one write. Returns how many of them had not expired.
  virtual absl::StatusOr<uint64_t> Evict(std::span<const DecodedKey> keys) = 0;
};

class Evictor final : public SizeLimit {
 public:
  // Uses `memory_bytes` while is_on().
  Evictor(DB& db, Clock& clock, uint64_t memory_bytes);

  void Configure(const LimitSettings& settings) override;
  void Touch(int database, std::string_view key) override;
  KeyUsage UsageOf(int database, std::string_view key) override;
  void SetUsage(int database, std::string_view key, const KeyUsage& usage) override;
  LimitFigures figures() const override;

  // Calls `write`, which writes `batch`. All changes of objects and records must pass here.
  absl::Status Write(const WriteBatch& batch, absl::FunctionRef<absl::Status()> write);

  // Counts and evicts. Call this before each command batch while is_on(). The work is bounded, but
  // grows with the writes since the last call, so it keeps up with any load.
  void MakeRoom(Evictable& data);

  // True if MakeRoom() has left work.
  bool is_behind() const { return is_behind_; }

 private:
  uint64_t now_ms() const { return clock_.MonotonicNanos() / 1'000'000; }

  bool is_exceeded() const { return size_ && size_->bytes() > settings_.bytes_max; }

  // The result is valid until the next call.
  std::string_view Encode(int database, std::string_view key);
  absl::Status Shrink(Evictable& data, uint64_t written_bytes);
  // Returns false if nothing can be freed now.
  absl::StatusOr<bool> FreeSome(Evictable& data);
  void Publish();

  DB& db_;
  Clock& clock_;
  const uint64_t memory_bytes_;
  Random random_{1};  // Clients gain nothing from predicting it, and runs can be repeated.
  KeySamplers samplers_;
  std::optional<UsageTable> usage_;  // While is_on().
  std::optional<Victims> victims_;   // While is_on().
  std::optional<DataSize> size_;     // While there is a limit.
  std::string encoded_;
  uint64_t written_bytes_ = 0;  // Since MakeRoom().
  uint64_t evicted_keys_ = 0;
  uint64_t paused_until_ms_ = 0;  // After a failure.
  bool is_behind_ = false;
  std::optional<uint64_t> exceeded_at_ms_;  // The last Publish(), if the limit was exceeded then.

  mutable Mutex mutex_;
  LimitFigures figures_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::backend
