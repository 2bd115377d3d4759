// Reads all files of a daemon's database at intervals, and reports the damage that the database
// knows. docs/operate/monitoring.md has the pace.
//
// The file .scrub keeps the progress across restarts. If it is missing or damaged, a pass begins.
//
//   file := "1" last_pass_ms pass_began_ms damaged_files last_damage_ms position crc32c
//
// Each field is a line. The checksum covers the lines before it.
//
// Thread-safety: one thread calls Tick(). The other calls are safe, and never wait for the disk.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/periodic_call.h"
#include "engine/base/scrub_status.h"
#include "engine/integrity.h"
#include "engine/vfs/file_system.h"

#include <absl/time/time.h>
#include <prometheus/metric_family.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace nokv::daemon {

// Parses --scrub-interval. An empty text gives a week.
absl::StatusOr<absl::Duration> ScrubIntervalOf(const std::string& text);

class Scrub {
 public:
  static constexpr absl::Duration kTickInterval = absl::Milliseconds(100);

  // Returns a scrub of real files, whose own thread calls Tick().
  static std::unique_ptr<Scrub> Start(Integrity& integrity, const std::string& directory,
                                      absl::Duration interval);

  Scrub(Integrity& integrity, const std::string& directory, absl::Duration interval,
        vfs::FileSystem& files, Clock& clock);
  ~Scrub();

  void Tick();

  ScrubStatus status() const;
  std::vector<prometheus::MetricFamily> Metrics() const;

 private:
  void Load();
  void Save();
  bool IsDue() const;
  void Step();
  void NoteDamage();

  Integrity& integrity_;
  const std::string path_;
  const absl::Duration interval_;
  vfs::FileSystem& files_;
  Clock& clock_;

  ScrubStatus current_;
  std::string position_;
  uint64_t step_bytes_ = 0;
  uint64_t next_step_nanos_ = 0;
  uint64_t next_save_nanos_ = 0;
  DamageCounts counts_;
  std::set<std::string> logged_files_;  // A part of the database's list.

  mutable Mutex mutex_;
  ScrubStatus published_ ABSL_GUARDED_BY(mutex_);
  std::optional<PeriodicCall> ticker_;
};

}  // namespace nokv::daemon
