// Opens the files of one database and shares them between users. Removes a file when no version,
// reader or manifest needs it any more.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "engine/log/segment.h"
#include "engine/log/value_file.h"
#include "engine/log/writer.h"
#include "engine/lsm/version.h"
#include "engine/table/block_cache.h"
#include "engine/vfs/file_system.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace nokv {

struct LiveFilesOptions {
  vfs::FileSystem* files = nullptr;
  std::string directory;
  uint64_t database_id = 0;
  std::shared_ptr<table::BlockCache> cache;
  bool map = true;
};

class LiveFiles final : public lsm::FileOpener {
 public:
  explicit LiveFiles(const LiveFilesOptions& options);

  // --- Opening. If the file is already open, the same object is returned.

  absl::StatusOr<std::shared_ptr<const table::Table>> OpenTable(uint64_t number,
                                                                Sequence sequence) override;
  absl::StatusOr<std::shared_ptr<const log::ValueLogReader>> OpenSegment(uint32_t number) override;
  absl::StatusOr<std::shared_ptr<const log::ValueLogReader>> OpenInValueFile(
      uint32_t value_file, uint32_t segment) override;

  absl::StatusOr<std::shared_ptr<const table::Table>> OpenDamagedTable(
      const lsm::NewTable& table, const absl::Status& error) override;

  // While `errors` isn't null, damaged tables are opened too, and it gets their errors. Only for
  // recovery, before there are other threads.
  void TolerateDamage(std::vector<absl::Status>* errors) { tolerated_ = errors; }

  absl::StatusOr<std::shared_ptr<const log::Segment>> OpenLogSegment(uint32_t number);

  // Registers a segment that the writer or recovery has already opened.
  void AddSegment(const std::shared_ptr<const log::Segment>& segment);

  // A new number for a table, value file or manifest. No number is returned twice.
  uint64_t NextNumber() { return next_number_.fetch_add(1); }

  void ReserveNumbersBelow(uint64_t number);

  uint64_t next_number() const { return next_number_.load(); }

  // --- Removing. Call a Retire function for each file that a durable edit has made obsolete.

  void RetireTable(uint64_t number);
  void RetireSegment(uint32_t number);
  void RetireValueFile(uint32_t number);
  void RetireManifest(uint64_t number);

  bool HasRetired();

  // Call if others may read the segments that exist now. They may still do so after they have
  // removed their hard links. A fork has the same effect.
  void MarkSegmentsShared();

  // Removes the retired files that no reader has open. Offers retired segments to `writer` as
  // spares of the size `spare_bytes`, unless they are marked as shared or have other hard links.
  // Returns how many retired files are still in use.
  size_t Purge(log::Writer* writer, uint64_t spare_bytes);

  // Between these two calls no removal begins, so that a checkpoint can link the files of a
  // version. Get the version after HoldRemovals(), because a Purge() that is already running
  // removes no file of it. If removals are held, Purge() returns without waiting, because a writer
  // may be waiting for the step that runs it.
  void HoldRemovals();
  void ReleaseRemovals();

  table::BlockCache& cache() { return *options_.cache; }

  const table::BlockCache& cache() const { return *options_.cache; }

 private:
  template <typename T, typename Number>
  struct Shelf {
    std::map<Number, std::weak_ptr<const T>> open;
    std::vector<Number> retired;
  };

  std::string PathOf(const std::string& name) const {
    return vfs::JoinPath(options_.directory, name);
  }

  uint32_t LastSharedSegment() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool IsShared(const std::string& path) const;
  void Remove(const std::string& name);

  const LiveFilesOptions options_;
  std::vector<absl::Status>* tolerated_ = nullptr;
  std::atomic<uint64_t> next_number_{1};

  Mutex mutex_;
  Shelf<table::Table, uint64_t> tables_ ABSL_GUARDED_BY(mutex_);
  Shelf<log::Segment, uint32_t> segments_ ABSL_GUARDED_BY(mutex_);
  Shelf<log::ValueFile, uint32_t> value_files_ ABSL_GUARDED_BY(mutex_);
  std::vector<uint64_t> manifests_ ABSL_GUARDED_BY(mutex_);
  int holds_ ABSL_GUARDED_BY(mutex_) = 0;
  uint32_t last_segment_ ABSL_GUARDED_BY(mutex_) = 0;
  uint32_t last_shared_ ABSL_GUARDED_BY(mutex_) = 0;  // No segment up to this one is recycled.
  uint32_t children_mark_ ABSL_GUARDED_BY(mutex_);    // At the last purge.
};

}  // namespace nokv
