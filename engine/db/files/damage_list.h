// The damaged files of a database, as engine/integrity.h shows them.
//
// Each error of a read names its file (engine/base/status.h). So the lower layers need not know
// this list: the database passes their errors to Note() before it returns them.
//
// Thread-safety: safe. No other lock is taken under its own.
#pragma once

#include "engine/base/mutex.h"
#include "engine/integrity.h"
#include "engine/table/entry.h"

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace nokv {

// True for the errors of a read that mean wrong bytes or a bad sector.
inline bool IsUnreadable(const absl::Status& status) {
  return absl::IsDataLoss(status) || absl::IsInternal(status);
}

// True if one of `ranges` contains all of `keys`.
bool CoversKeys(std::span<const LostKeys> ranges, const LostKeys& keys);

class DamageList {
 public:
  // `options` must outlive the list. `wake` is called when a repair has new work.
  DamageList(const Options& options, std::function<void()> wake)
      : options_(options), wake_(std::move(wake)) {}

  // Lists the file that the error of a read names. False if it names none, or is no damage.
  bool Note(const absl::Status& status);

  absl::Status Noted(absl::Status status) {
    if (!status.ok()) Note(status);
    return status;
  }

  bool is_empty() const;
  DamageCounts counts() const;
  std::vector<Damage> List() const;

  // See Integrity::Discard(). `visible` is the sequence of the last write.
  void AllowDiscard(uint64_t id, Sequence visible);

  // --- For background work. These two are always false without Options::repair_damage.

  bool needs_repair() const { return needs_repair_.load(); }

  bool NeedsRepair(const std::string& file) const;

  // True if the file has lost keys that the program has not given up.
  bool AwaitsDiscard(const std::string& file) const;

  // True if the release of a snapshot may let a repair go on.
  bool AwaitsSnapshot(Sequence snapshot) const;

  // True once after each new kind of error in the file: earlier findings may be incomplete.
  bool TakeNews(const std::string& file);

  void SetLoss(const std::string& file, std::vector<LostKeys> keys, std::vector<LostEntry> entries);

  // The keys that may be dropped now. `oldest_snapshot` is kSequenceMax if there is none.
  std::vector<LostKeys> Discardable(const std::string& file, Sequence oldest_snapshot) const;

  // Call when the database no longer uses the file.
  void Remove(const std::string& file);

 private:
  struct Listed {
    Damage damage;
    std::set<std::string> errors;
    bool has_news = false;
    std::optional<Sequence> discarded_at;
  };

  const Options& options_;
  const std::function<void()> wake_;
  std::atomic<bool> needs_repair_{false};
  mutable Mutex mutex_;
  std::map<std::string, Listed> files_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t repaired_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv
