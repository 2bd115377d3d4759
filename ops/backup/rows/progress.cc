#include "ops/backup/rows/progress.h"

namespace nokv::backup {
namespace {

class IgnoredProgress final : public Progress {
 public:
  void BeginStep(std::string_view /*name*/, uint64_t /*total_bytes*/,
                 uint64_t /*done_bytes*/) override {}

  absl::Status Advance(uint64_t /*bytes*/) override { return absl::OkStatus(); }

  void Say(std::string_view /*text*/) override {}
};

}  // namespace

Progress& NoProgress() {
  static Progress* const progress = new IgnoredProgress;
  return *progress;
}

}  // namespace nokv::backup
