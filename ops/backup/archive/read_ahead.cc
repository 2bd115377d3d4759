#include "ops/backup/archive/read_ahead.h"

#include <utility>

namespace nokv::backup {
namespace {

constexpr uint64_t kKeptBytesMax = 96 << 20;
constexpr size_t kKeptFilesMax = 512;

}  // namespace

ReadAhead::~ReadAhead() {
  MutexLock lock(mutex_);
  files_.clear();  // Reads that have not begun are dropped.
}

std::shared_ptr<ReadAhead::File> ReadAhead::Find(const PartRef& ref) {
  MutexLock lock(mutex_);
  uint64_t kept_bytes = ref.content_bytes;
  for (const std::shared_ptr<File>& file : files_) {
    if (file->ref.hash == ref.hash) return file;
    kept_bytes += file->ref.content_bytes;
  }
  while (!files_.empty() && (kept_bytes > kKeptBytesMax || files_.size() >= kKeptFilesMax)) {
    kept_bytes -= files_.front()->ref.content_bytes;
    files_.pop_front();
  }
  files_.push_back(std::make_shared<File>(File{ref}));
  readers_->Submit(Priority::kLow, [this, wanted = std::weak_ptr<File>(files_.back())] {
    const std::shared_ptr<File> file = wanted.lock();
    if (file == nullptr) return;
    absl::StatusOr<std::string> content = parts_.ReadContent(file->ref);
    MutexLock storing(mutex_);
    file->content = std::move(content);
    has_read_.SignalAll();
  });
  return files_.back();
}

absl::StatusOr<std::string> ReadAhead::Read(const PartRef& ref) {
  const std::shared_ptr<File> file = Find(ref);
  {
    MutexLock lock(mutex_);
    while (!file->content.has_value()) has_read_.Wait(mutex_);
  }
  if (!file->content->ok()) Forget(ref);
  return *file->content;
}

void ReadAhead::Forget(const PartRef& ref) {
  MutexLock lock(mutex_);
  std::erase_if(files_, [&](const auto& file) { return file->ref.hash == ref.hash; });
}

}  // namespace nokv::backup
