#include "ops/daemon/scrub.h"

#include "engine/base/crc32c.h"
#include "ops/daemon/metrics.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

namespace nokv::daemon {
namespace {

constexpr uint64_t kScrubFileBytesMax = 4096;
constexpr uint64_t kStepBytesMin = (4 << 20) / 10;
constexpr uint64_t kStepBytesMax = (64 << 20) / 10;
constexpr absl::Duration kPassTimeMax = absl::Hours(72);  // A pass counts as stalled after a week.
constexpr uint64_t kPausePerStepTime = 4;
constexpr uint64_t kMinuteNanos = 60'000'000'000;

std::string EncodeScrub(const ScrubStatus& status, const std::string& position) {
  const std::string text =
      fmt::format("1\n{}\n{}\n{}\n{}\n{}\n", status.last_pass_ms, status.pass_began_ms,
                  status.damaged_files, status.last_damage_ms, position);
  return fmt::format("{}{}\n", text, Crc32c(text));
}

}  // namespace

absl::StatusOr<absl::Duration> ScrubIntervalOf(const std::string& text) {
  absl::Duration interval = absl::Hours(7 * 24);
  if (text.empty() || (absl::ParseDuration(text, &interval) && interval > absl::ZeroDuration())) {
    return interval;
  }
  return InvalidArgumentError("--scrub-interval {} is neither inf nor a time such as 24h", text);
}

std::unique_ptr<Scrub> Scrub::Start(Integrity& integrity, const std::string& directory,
                                    absl::Duration interval) {
  auto scrub = std::make_unique<Scrub>(integrity, directory, interval, vfs::PosixFileSystem(),
                                       SystemClock());
  scrub->ticker_.emplace(kTickInterval, [self = scrub.get()] { self->Tick(); });
  return scrub;
}

Scrub::Scrub(Integrity& integrity, const std::string& directory, absl::Duration interval,
             vfs::FileSystem& files, Clock& clock)
    : integrity_(integrity),
      path_(vfs::JoinPath(directory, ".scrub")),
      interval_(interval),
      files_(files),
      clock_(clock) {
  Load();
  // The database forgets its damage at a restart, so a new pass must find it again.
  if (std::exchange(current_.damaged_files, 0) > 0) {
    current_.last_pass_ms = 0;
    position_.clear();
  }
  if (interval_ == absl::InfiniteDuration()) current_.pass_began_ms = 0;
  published_ = current_;
}

Scrub::~Scrub() {
  ticker_.reset();
  if (current_.pass_began_ms != 0) Save();
}

void Scrub::Load() {
  const std::string text = vfs::ReadFile(files_, path_, kScrubFileBytesMax).value_or("");
  const std::vector<std::string> lines = absl::StrSplit(text, '\n');
  ScrubStatus saved;
  if (lines.size() > 5 && absl::SimpleAtoi(lines[1], &saved.last_pass_ms) &&
      absl::SimpleAtoi(lines[2], &saved.pass_began_ms) &&
      absl::SimpleAtoi(lines[3], &saved.damaged_files) &&
      absl::SimpleAtoi(lines[4], &saved.last_damage_ms) && EncodeScrub(saved, lines[5]) == text) {
    current_ = saved;
    position_ = lines[5];
  }
}

void Scrub::Save() {
  next_save_nanos_ = clock_.MonotonicNanos() + kMinuteNanos;
  const absl::Status saved = vfs::ReplaceFile(files_, path_, EncodeScrub(current_, position_));
  if (!saved.ok()) spdlog::warn("cannot save the scrub's progress: {}", StdView(saved.message()));
}

void Scrub::Tick() {
  if (IsDue()) Step();
  NoteDamage();
  const bool has_changed = current_ != status();
  if (has_changed) {
    MutexLock lock(mutex_);
    published_ = current_;
  }
  if (has_changed || (current_.pass_began_ms != 0 && clock_.MonotonicNanos() >= next_save_nanos_))
    Save();
}

bool Scrub::IsDue() const {
  if (interval_ == absl::InfiniteDuration() || clock_.MonotonicNanos() < next_step_nanos_)
    return false;
  if (current_.last_damage_ms > current_.last_pass_ms) return true;  // A bad disk often has more.
  // A clock that was wrong must not put off the next pass for years.
  const auto age_ms = static_cast<int64_t>(clock_.WallMillis() - current_.last_pass_ms);
  return current_.pass_began_ms != 0 || current_.last_pass_ms == 0 ||
         absl::AbsDuration(absl::Milliseconds(age_ms)) >= interval_;
}

void Scrub::Step() {
  if (current_.pass_began_ms == 0) {
    current_.pass_began_ms = clock_.WallMillis();
    position_.clear();
    step_bytes_ = 0;
  }
  const uint64_t began_nanos = clock_.MonotonicNanos();
  absl::StatusOr<ScrubStep> step =
      integrity_.Scrub(position_, std::clamp(step_bytes_, kStepBytesMin, kStepBytesMax));
  const uint64_t now_nanos = clock_.MonotonicNanos();
  if (!step.ok()) {
    spdlog::warn("the scrub tries again in a minute: {}", StdView(step.status().message()));
    next_step_nanos_ = now_nanos + kMinuteNanos;
    return;
  }
  next_step_nanos_ = now_nanos + kPausePerStepTime * (now_nanos - began_nanos);
  const auto steps = static_cast<uint64_t>(std::min(interval_ / 2, kPassTimeMax) / kTickInterval);
  step_bytes_ = std::max(step_bytes_, step->bytes_left / (steps + 1));
  position_ = std::move(step->position);
  if (!position_.empty()) return;
  NoteDamage();  // The damage that this pass has found must not start another one.
  current_.pass_began_ms = 0;
  current_.last_pass_ms = clock_.WallMillis();
  current_.last_damage_ms = std::min(current_.last_damage_ms, current_.last_pass_ms);
}

void Scrub::NoteDamage() {
  const DamageCounts before = std::exchange(counts_, integrity_.counts());
  current_.damaged_files = counts_.found - counts_.repaired;
  if (counts_.repaired > before.repaired) {
    spdlog::warn("damaged files: {} repaired since the start, {} left", counts_.repaired,
                 current_.damaged_files);
  }
  if (counts_.found == before.found) return;
  current_.last_damage_ms = clock_.WallMillis();
  const std::set<std::string> logged = std::exchange(logged_files_, {});
  for (const Damage& damage : integrity_.List()) {
    logged_files_.insert(damage.file);
    if (logged.contains(damage.file)) continue;
    spdlog::error("the file {} is damaged, so check its disk: {}", damage.file, damage.message);
    current_.last_damage = damage.file;
  }
}

ScrubStatus Scrub::status() const {
  MutexLock lock(mutex_);
  return published_;
}

std::vector<prometheus::MetricFamily> Scrub::Metrics() const {
  const ScrubStatus now = status();
  const auto seconds = [](uint64_t ms) { return static_cast<double>(ms) / 1000; };
  return {Gauge({"nokv_scrub_last_pass_timestamp_seconds", "When all files were last read, or 0"},
                seconds(now.last_pass_ms)),
          Gauge({"nokv_scrub_pass_began_timestamp_seconds", "When the running pass began, or 0"},
                seconds(now.pass_began_ms)),
          Gauge({"nokv_scrub_last_damage_timestamp_seconds", "When damage was last found, or 0"},
                seconds(now.last_damage_ms)),
          Gauge({"nokv_scrub_damaged_files", "Damaged files that are not repaired yet"},
                static_cast<double>(now.damaged_files))};
}

}  // namespace nokv::daemon
