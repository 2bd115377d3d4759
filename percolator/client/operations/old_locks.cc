// ResolveOldLocks: finds locks that transactions left behind, and ends these transactions.
#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/lock_resolver.h"
#include "percolator/client/calls/operation.h"
#include "percolator/client/routing/commands.h"

#include <memory>
#include <utility>

namespace nokv::client {
namespace {

class OldLocks final : public std::enable_shared_from_this<OldLocks> {
 public:
  OldLocks(Core& core, OldLocksRequest request, Done<size_t> done)
      : core_(core),
        request_(std::move(request)),
        deadline_nanos_(core.environment.DeadlineAfter(request_.timeout)),
        done_(std::move(done)) {}

  void ScanPage() {
    KeyCommand command{
        .goal = {.key = request_.start, .deadline_nanos = deadline_nanos_},
        .command = {},
        .what = fmt::format("search for locks older than {}", request_.started_before.bits())};
    kv::v1::ScanLocksRequest& scan = *command.command.mutable_scan_locks();
    scan.set_start_key(request_.start);
    scan.set_end_key(request_.end);
    scan.set_start_ts_max(request_.started_before.bits() - 1);
    Send(core_, std::move(command),
         [self = shared_from_this()](absl::StatusOr<kv::v1::CommandResult> result) {
           if (!result.ok()) return self->Finish(result.status());
           if (result->scan_locks().has_key_error()) {
             return self->Finish(StatusOf(result->scan_locks().key_error()));
           }
           self->page_ = std::move(*result->mutable_scan_locks()->mutable_page());
           self->next_ = 0;
           self->ClearNext();
         });
  }

 private:
  // Resolves one lock at a time, because this is not urgent. Locks of the same transaction need
  // only one status request.
  void ClearNext() {
    if (next_ == page_.locks_size()) {
      if (page_.next_key().empty()) return Finish(cleared_);
      request_.start = page_.next_key();
      return ScanPage();
    }
    core_.locks.Clear(
        page_.locks(next_++), deadline_nanos_,
        [self = shared_from_this()](const absl::StatusOr<Wait>& wait) {
          if (!wait.ok()) return self->Finish(wait.status());
          if (*wait != Wait::kLocked) ++self->cleared_;
          self->ClearNext();
        },
        LockResolver::IfForgotten::kRollBack);
  }

  void Finish(absl::StatusOr<size_t> cleared) {
    End<size_t>(core_, std::move(done_), std::move(cleared));
  }

  Core& core_;
  OldLocksRequest request_;
  const uint64_t deadline_nanos_;
  Done<size_t> done_;
  kv::v1::LockPage page_;
  int next_ = 0;
  size_t cleared_ = 0;
};

}  // namespace

void StartResolveOldLocks(Core& core, OldLocksRequest request, Done<size_t> done) {
  const absl::Status check =
      request.started_before.is_issued()
          ? absl::OkStatus()
          : InvalidArgumentError("the limit for old locks must be a timestamp from PD, not {}",
                                 request.started_before.bits());
  if (!Begin(core, check, done)) return;
  std::make_shared<OldLocks>(core, std::move(request), std::move(done))->ScanPage();
}

}  // namespace nokv::client
