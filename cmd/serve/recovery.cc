#include "cmd/serve/recovery.h"

#include "lib/region/region_proto.h"
#include "raftstore/store/recovery_call.h"

namespace nokv::serve {

absl::Status AwaitRecovery(const PatientPd& driver, DB& db) {
  constexpr int kPauseMs = 500;
  ASSIGN_OR_RETURN(auto request, store::PendingRecoveryCall(db));
  if (!request.has_value()) return absl::OkStatus();
  for (std::string said;; request->set_waited_ms(request->waited_ms() + kPauseMs)) {
    const absl::StatusOr<pd::v1::RecoverRegionsResponse> answer = CallPatiently(
        driver, &pd::PdClient::RecoverRegions, *request, "whether regions may be recovered");
    if (absl::IsUnimplemented(answer.status())) {
      return FailedPreconditionError(
          "PD at {} is too old to judge a recovery\nupgrade PD, and start this store again",
          driver.address);
    }
    RETURN_IF_ERROR(answer.status());
    if (answer->awaited().empty()) {
      for (const meta::v1::Region& region : answer->recovered()) {
        spdlog::warn("{} continues with the data of this store", ToString(FromProto(region)));
      }
      for (const meta::v1::Region& region : answer->alive()) {
        spdlog::warn("region {} is alive, and is not recovered", region.id());
      }
      return store::TakeRecoveryAnswer(db, *answer);
    }
    if (std::exchange(said, answer->awaited()) != answer->awaited()) {
      spdlog::warn("before regions are recovered, {}", said);
    }
    driver.clock.SleepFor(absl::Milliseconds(kPauseMs));
  }
}

}  // namespace nokv::serve
