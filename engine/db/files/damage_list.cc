#include "engine/db/files/damage_list.h"

#include "engine/db/files/file_names.h"
#include "engine/vfs/file_system.h"

#include <algorithm>

namespace nokv {
namespace {

constexpr size_t kDamagedFilesMax = 256;
constexpr size_t kErrorsPerFileMax = 32;
constexpr size_t kLostRangesMax = 2048;

// Returns the name of the file of `directory` that `message` is about, or an empty string.
std::string FileNamedIn(std::string_view message, const std::string& directory) {
  const std::string prefix = vfs::JoinPath(directory, "");
  const size_t at = message.find(prefix);
  if (at == std::string_view::npos) return {};
  message.remove_prefix(at + prefix.size());
  const std::string_view name = message.substr(0, message.find_first_of(": "));
  return std::string(ParseFileName(name).has_value() ? name : "");
}

// Replaces the ranges of each column family by one that contains them.
std::vector<LostKeys> JoinedByFamily(const std::vector<LostKeys>& ranges) {
  std::vector<LostKeys> joined;
  for (const LostKeys& keys : ranges) {
    const auto same = std::find_if(joined.begin(), joined.end(), [&](const LostKeys& other) {
      return other.column_family == keys.column_family;
    });
    LostKeys& all = same == joined.end() ? joined.emplace_back(keys) : *same;
    all.first = std::min(all.first, keys.first);
    all.last = std::max(all.last, keys.last);
  }
  return joined;
}

}  // namespace

bool CoversKeys(std::span<const LostKeys> ranges, const LostKeys& keys) {
  return std::any_of(ranges.begin(), ranges.end(), [&](const LostKeys& range) {
    return range.column_family == keys.column_family && range.first <= keys.first &&
           keys.last <= range.last;
  });
}

bool DamageList::Note(const absl::Status& status) {
  if (!IsUnreadable(status)) return false;
  const std::string message(StdView(status.message()));
  const std::string file = FileNamedIn(message, options_.directory);
  if (file.empty()) return false;
  {
    MutexLock lock(mutex_);
    if (!files_.contains(file)) {
      if (files_.size() == kDamagedFilesMax) return true;
      files_[file].damage = {.id = ++last_id_, .file = file, .message = message};
    }
    // Clients may read a lost key again and again. That must not cause more work.
    Listed& listed = files_[file];
    if (listed.errors.size() == kErrorsPerFileMax || !listed.errors.insert(message).second) {
      return true;
    }
    listed.has_news = true;
    needs_repair_.store(options_.repair_damage);
  }
  wake_();
  return true;
}

bool DamageList::is_empty() const {
  MutexLock lock(mutex_);
  return files_.empty();
}

DamageCounts DamageList::counts() const {
  MutexLock lock(mutex_);
  return {.found = repaired_ + files_.size(), .repaired = repaired_};
}

std::vector<Damage> DamageList::List() const {
  MutexLock lock(mutex_);
  std::vector<Damage> all;
  all.reserve(files_.size());
  for (const auto& [file, listed] : files_) all.push_back(listed.damage);
  return all;
}

void DamageList::AllowDiscard(uint64_t id, Sequence visible) {
  {
    MutexLock lock(mutex_);
    const auto found = std::find_if(files_.begin(), files_.end(),
                                    [id](const auto& file) { return file.second.damage.id == id; });
    if (found == files_.end() || found->second.discarded_at.has_value()) return;
    found->second.discarded_at = visible;
  }
  wake_();
}

bool DamageList::NeedsRepair(const std::string& file) const {
  MutexLock lock(mutex_);
  return needs_repair() && files_.contains(file);
}

bool DamageList::AwaitsDiscard(const std::string& file) const {
  MutexLock lock(mutex_);
  const auto found = files_.find(file);
  return found != files_.end() && !found->second.damage.keys.empty() &&
         !found->second.discarded_at.has_value();
}

bool DamageList::AwaitsSnapshot(Sequence snapshot) const {
  if (!needs_repair()) return false;
  MutexLock lock(mutex_);
  return std::any_of(files_.begin(), files_.end(), [snapshot](const auto& file) {
    return snapshot < file.second.discarded_at.value_or(0);
  });
}

bool DamageList::TakeNews(const std::string& file) {
  MutexLock lock(mutex_);
  return std::exchange(files_.at(file).has_news, false);
}

void DamageList::SetLoss(const std::string& file, std::vector<LostKeys> keys,
                         std::vector<LostEntry> entries) {
  if (keys.size() > kLostRangesMax) keys = JoinedByFamily(keys);
  MutexLock lock(mutex_);
  Listed& listed = files_.at(file);
  const auto is_known = [&](const LostKeys& lost) { return CoversKeys(listed.damage.keys, lost); };
  // The program's consent covers only the keys that it has seen.
  if (!std::all_of(keys.begin(), keys.end(), is_known)) {
    listed.damage.id = ++last_id_;
    listed.discarded_at.reset();
  }
  listed.damage.is_examined = true;
  listed.damage.keys = std::move(keys);
  listed.damage.entries = std::move(entries);
}

std::vector<LostKeys> DamageList::Discardable(const std::string& file,
                                              Sequence oldest_snapshot) const {
  MutexLock lock(mutex_);
  const Listed& listed = files_.at(file);
  if (!listed.discarded_at.has_value() || oldest_snapshot < *listed.discarded_at) return {};
  return listed.damage.keys;
}

void DamageList::Remove(const std::string& file) {
  MutexLock lock(mutex_);
  repaired_ += files_.erase(file);
  if (files_.empty()) needs_repair_.store(false);
}

}  // namespace nokv
