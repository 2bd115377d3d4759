// Wraps a file system. A test can make chosen operations fail, block or crash.
//
// A hook is called before each operation. It can let the operation pass, make it fail, write only a
// part of the bytes, or perform the operation and still report a failure. The hook is called
// without a lock, so it may also block or simulate a crash. Operations that change the disk
// ("mutations") are numbered from 1, in the order in which the hook sees them. For a program with
// one thread, the numbers are the same in every run. So a crash test runs once to count the
// mutations, and then once for each mutation, with a crash at that point.
//
// After Kill() every operation fails and does nothing, as if the process had died.
//
// Thread-safety: safe. The base file system must outlive this object and all files opened through
// it.
#pragma once

#include "engine/base/mutex.h"
#include "engine/vfs/file_system.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::vfs {

enum class OperationKind {
  // Mutations.
  kCreate,    // Creates a file or a directory.
  kAllocate,  // CreateSegment, and OpenSegment to write.
  kAppend,
  kSegmentWrite,
  kSync,
  kDirectorySync,
  kRename,
  kRemove,
  kLink,
  kTruncate,
  // Operations that change nothing on disk.
  kOpen,
  kRead,
  kStat,  // FileSize, LinkCount, FreeBytes.
  kLock,
  kList,
};

inline constexpr size_t kOperationKinds = static_cast<size_t>(OperationKind::kList) + 1;

constexpr bool IsMutation(OperationKind kind) { return kind <= OperationKind::kTruncate; }

std::string_view Name(OperationKind kind);

struct Operation {
  OperationKind kind;
  std::string_view path;     // As passed to the call, or when the file was opened.
  uint64_t size_bytes = 0;   // Size of an append, write or read, or the new size of a segment.
  uint64_t nth_of_kind = 0;  // Number among all operations of this kind, from 1.
  uint64_t mutation = 0;     // Number among all mutations, from 1. 0 if the operation isn't one.

  // The offset and bytes of a segment write. Valid only inside the hook.
  uint64_t offset = 0;
  std::span<const std::string_view> pieces = {};

  std::string_view from = {};  // The old name in a rename or link; `path` is the new one.
};

struct FaultAction {
  enum class What {
    kPass,
    kFail,           // The operation is not performed.
    kShortThenFail,  // Writes only the first `short_bytes`. Other operations do nothing.
    kPerformThenFail,
  };

  static FaultAction Pass() { return {}; }

  static FaultAction Fail(absl::Status status) { return {What::kFail, std::move(status), 0, {}}; }

  static FaultAction Short(uint64_t bytes, absl::Status status) {
    return {What::kShortThenFail, std::move(status), bytes, {}};
  }

  static FaultAction PerformThenFail(absl::Status status) {
    return {What::kPerformThenFail, std::move(status), 0, {}};
  }

  What what = What::kPass;
  absl::Status status;
  uint64_t short_bytes = 0;
  std::function<void()> afterwards;  // If set, called after the operation and before it returns.
};

class FaultFileSystem final : public FileSystem {
 public:
  using Hook = std::function<FaultAction(const Operation&)>;

  explicit FaultFileSystem(FileSystem& base) : base_(base) {}

  // Replaces the hook. An empty one lets everything pass. The hook isn't called for operations that
  // fail because of FailNth(), FailAll() or CrashAt().
  void SetHook(Hook hook);

  // Makes one operation fail with `status`: the nth one of `kind` after this call.
  void FailNth(OperationKind kind, uint64_t n, absl::Status status);

  // Makes every later operation of `kind` fail with `status`, until ClearFaults().
  void FailAll(OperationKind kind, absl::Status status);

  // Removes the hook, the injected failures and the crash point.
  void ClearFaults();

  struct CrashPoint {
    uint64_t mutation = 1;       // The mutation at which to crash, see mutation_count().
    uint64_t short_bytes = 0;    // How many bytes of an interrupted write still reach the file.
    std::function<void()> then;  // Called once, after Kill(). May simulate a power cut.
  };

  // Calls Kill() at the given mutation. The mutation fails without effect, except that a write may
  // still write its first `short_bytes`.
  void CrashAt(CrashPoint point);

  void Kill() { dead_.store(true); }

  bool dead() const { return dead_.load(); }

  uint64_t mutation_count() const { return mutation_count_.load(); }

  uint64_t count(OperationKind kind) const { return counts_[static_cast<size_t>(kind)].load(); }

  // Counts the operation and returns what must happen to it. Files that were opened through this
  // file system call it for their operations.
  FaultAction Decide(Operation operation) const;

  FaultAction Decide(OperationKind kind, std::string_view path, uint64_t size_bytes = 0) const {
    return Decide(Operation{kind, path, size_bytes});
  }

  absl::StatusOr<std::unique_ptr<WritableFile>> Create(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<WritableFile>> OpenAppend(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<ReadableFile>> OpenRead(const std::string& path) const override;
  absl::StatusOr<std::unique_ptr<SegmentFile>> CreateSegment(
      const std::string& path, const SegmentOptions& options) override;
  absl::StatusOr<std::unique_ptr<SegmentFile>> OpenSegment(const std::string& path,
                                                           const SegmentOptions& options) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::Status Link(const std::string& from, const std::string& to) override;
  absl::StatusOr<uint64_t> LinkCount(const std::string& path) const override;
  absl::Status CreateDirectory(const std::string& path) override;
  absl::Status SyncDirectory(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) const override;
  absl::StatusOr<uint64_t> FileSize(const std::string& path) const override;

  bool Exists(const std::string& path) const override { return base_.Exists(path); }

  absl::StatusOr<std::unique_ptr<DirectoryLock>> Lock(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<DirectoryLock>> LockToRead(const std::string& path) override;

  std::string AbsolutePath(const std::string& path) const override {
    return base_.AbsolutePath(path);
  }

  absl::StatusOr<uint64_t> FreeBytes(const std::string& path) const override;

  // Call this before the files are used.
  void SetMemoryBytes(uint64_t bytes) { memory_bytes_ = bytes; }

  uint64_t MemoryBytes() const override { return memory_bytes_.value_or(base_.MemoryBytes()); }

  uint64_t BootId() const override { return base_.BootId(); }

 private:
  struct Rule {
    OperationKind kind;
    uint64_t nth;  // Number of the operation among those of its kind. 0 for all of them.
    absl::Status status;
  };

  std::optional<FaultAction> AskRules(const Operation& operation) const;

  FileSystem& base_;
  std::optional<uint64_t> memory_bytes_;

  // Mutable, because const operations are counted too and can also fail.
  mutable std::atomic<bool> dead_{false};
  mutable std::atomic<uint64_t> mutation_count_{0};
  mutable std::array<std::atomic<uint64_t>, kOperationKinds> counts_{};

  mutable Mutex mutex_;
  std::shared_ptr<const Hook> hook_ ABSL_GUARDED_BY(mutex_);
  std::vector<Rule> rules_ ABSL_GUARDED_BY(mutex_);
  mutable std::optional<CrashPoint> crash_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::vfs
