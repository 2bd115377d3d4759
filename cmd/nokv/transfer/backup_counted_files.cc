#include "cmd/nokv/transfer/backup_counted_files.h"

#include <utility>

namespace nokv::cli {
namespace {

// Returns an address that no other running thread gets.
const void* MarkOfThisThread() {
  static thread_local char mark = 0;
  return &mark;
}

}  // namespace

class CountedFiles::File final : public vfs::ReadableFile {
 public:
  File(const CountedFiles& owner, std::unique_ptr<vfs::ReadableFile> file)
      : owner_(owner), file_(std::move(file)) {}

  absl::Status Read(uint64_t offset, size_t size, char* buffer) const override {
    RETURN_IF_ERROR(file_->Read(offset, size, buffer));
    return owner_.IsCounting() ? owner_.progress_.Advance(size) : absl::OkStatus();
  }

  uint64_t size_bytes() const override { return file_->size_bytes(); }

 private:
  const CountedFiles& owner_;
  const std::unique_ptr<vfs::ReadableFile> file_;
};

void CountedFiles::StartCounting() { counted_thread_ = MarkOfThisThread(); }

bool CountedFiles::IsCounting() const { return counted_thread_ == MarkOfThisThread(); }

absl::StatusOr<std::unique_ptr<vfs::ReadableFile>> CountedFiles::OpenRead(
    const std::string& path) const {
  ASSIGN_OR_RETURN(std::unique_ptr<vfs::ReadableFile> file, base_.OpenRead(path));
  if (IsCounting()) file = std::make_unique<File>(*this, std::move(file));
  return file;
}

}  // namespace nokv::cli
