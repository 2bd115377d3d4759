// Objects in a bucket of S3, or of a server with its protocol.
//
// Thread-safety: safe. Each running call has its own connection, which later calls reuse.
#pragma once

#include "engine/base/clock.h"
#include "ops/backup/objects/object_store.h"
#include "ops/backup/s3/s3_settings.h"

#include <functional>
#include <memory>

namespace nokv::backup {

struct S3Options {
  // Called again when the server refuses the credentials, because their file may be renewed.
  std::function<absl::StatusOr<S3Settings>()> load_settings;
  std::function<bool()> is_stopping;  // Then a failed request is not repeated.
  bool will_write = false;            // Tests whether the server creates objects only if absent.
};

// Lists the bucket once, so that a wrong setting shows before anything is written.
absl::StatusOr<std::shared_ptr<ObjectStore>> OpenS3Store(S3Options options, Clock& clock);

}  // namespace nokv::backup
