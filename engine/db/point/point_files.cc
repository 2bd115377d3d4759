#include "engine/db/point/point_files.h"

#include "engine/base/epoch.h"

#include <utility>

namespace nokv {

uint32_t PointFiles::NumberOf(const File& file) {
  MutexLock lock(mutex_);
  const auto known = numbers_.find(file.segment);
  if (known != numbers_.end()) {
    // If the values have just moved to another file, don't use the number of the old one, which
    // MoveTo() or Forget() will remove soon.
    return Get(known->second)->reader == file.reader ? known->second : kNone;
  }
  const uint32_t number = TakeNumber();
  if (number == kNone) return kNone;
  files_[number].store(new File(file), std::memory_order_release);
  numbers_[file.segment] = number;
  return number;
}

uint32_t PointFiles::TakeNumber() {
  if (free_.empty()) return next_ < kNone ? next_++ : kNone;
  const uint32_t number = free_.back();
  free_.pop_back();
  return number;
}

PointFiles::Move PointFiles::MoveTo(const log::ValueLogReader* old, const File& file) {
  const File* removed = nullptr;
  Move move;
  {
    MutexLock lock(mutex_);
    const auto known = numbers_.find(file.segment);
    if (known == numbers_.end() || Get(known->second)->reader.get() != old) return {};
    move = {.from = known->second, .to = TakeNumber()};
    if (move.to == kNone) return {};
    removed = files_[move.from].exchange(nullptr);
    forgotten_.push_back(move.from);
    files_[move.to].store(new File(file), std::memory_order_release);
    known->second = move.to;
  }
  EpochRetire([removed] { delete removed; });
  return move;
}

void PointFiles::Forget(const std::function<bool(const File&)>& is_unused) {
  std::vector<const File*> forgotten;
  {
    MutexLock lock(mutex_);
    for (auto entry = numbers_.begin(); entry != numbers_.end();) {
      const uint32_t number = entry->second;
      if (!is_unused(*Get(number))) {
        ++entry;
        continue;
      }
      forgotten.push_back(files_[number].exchange(nullptr));
      forgotten_.push_back(number);
      entry = numbers_.erase(entry);
    }
  }
  // Deleting a file object may unmap the file, so do it later, without delaying writers.
  for (const File* const file : forgotten) EpochRetire([file] { delete file; });
}

void PointFiles::ReuseNumbers() {
  MutexLock lock(mutex_);
  free_.insert(free_.end(), forgotten_.begin(), forgotten_.end());
  forgotten_.clear();
}

}  // namespace nokv
