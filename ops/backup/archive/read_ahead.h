// Reads parts and pages of a bucket before scans need them. A restore makes many short scans in
// turn, so the files outlast the scan that asked for them. The oldest go if there are too many.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "ops/backup/archive/part_files.h"

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

namespace nokv::backup {

class ReadAhead {
 public:
  explicit ReadAhead(const PartFiles& parts) : parts_(parts) {}

  ~ReadAhead();

  void Start(const PartRef& ref) { Find(ref); }

  // Like PartFiles::ReadContent(). The content stays for further calls, but an error doesn't.
  absl::StatusOr<std::string> Read(const PartRef& ref);

  void Forget(const PartRef& ref);

 private:
  struct File {
    PartRef ref;
    std::optional<absl::StatusOr<std::string>> content = {};  // Set once, under `mutex_`.
  };

  std::shared_ptr<File> Find(const PartRef& ref);

  const PartFiles& parts_;
  Mutex mutex_;
  CondVar has_read_;
  std::deque<std::shared_ptr<File>> files_ ABSL_GUARDED_BY(mutex_);
  // Last, because its tasks use the other members.
  const std::unique_ptr<Executor> readers_ = NewThreadPool(kParallelRequests);
};

}  // namespace nokv::backup
