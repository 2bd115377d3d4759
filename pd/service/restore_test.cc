// Tests how PD closes a cluster for a restore, and how it keeps the note of the last backup.
#include "engine/vfs/mem_file_system.h"
#include "pd/service/service.h"

#include <catch2/catch.hpp>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::pd::restore_test {
namespace {

using Catch::Contains;
using Ids = std::vector<uint64_t>;

// PD with one region on stores 1 to 3. All of them have reported.
class Machine {
 public:
  explicit Machine(uint32_t version = kClusterVersionMax) : version_(version) {
    Open();
    const Region region{.id = 1, .peers = {{11, 1}, {12, 2}, {13, 3}}};
    REQUIRE(driver_->Bootstrap({region}).ok());
    Settle({1, 2, 3});
  }

  // Only what was synced survives.
  void CutPower() {
    std::shared_ptr<vfs::MemFileSystem> left(files_->Clone());
    left->PowerCut(random_, vfs::PowerCutMode::kKeepNothing);
    service_.reset();
    driver_.reset();
    executor_.Clear();
    files_ = std::move(left);
    Open();
  }

  template <typename Request, typename Response>
  absl::StatusOr<Response> Call(void (Service::*call)(Request, Reply<Response>), Request request) {
    request.set_cluster_id(driver_->cluster_id());
    std::optional<absl::StatusOr<Response>> answer;
    ((*service_).*call)(std::move(request), [&answer](absl::StatusOr<Response> response) {
      answer = std::move(response);
    });
    while (!answer.has_value()) REQUIRE(executor_.RunOne());
    return *std::move(answer);
  }

  v1::StoreHeartbeatResponse Report(uint64_t store, uint64_t restore_id, bool is_new = true,
                                    uint64_t restore_ts = RestoreStage::kUnordered) {
    v1::StoreHeartbeatRequest request;
    request.set_restore_ts(restore_ts);
    request.set_store_id(store);
    request.set_identity(store);
    request.set_address("s" + std::to_string(store) + ":1");
    request.set_cluster_version_max(version_);
    request.set_supports_restores(is_new);
    request.set_restore_id(restore_id);
    return *Call(&Service::StoreHeartbeat, request);
  }

  // These stores report `stage`. Returns the stage in the last reply.
  RestoreStage Exchange(const Ids& stores, const RestoreStage& stage = {}) {
    v1::StoreHeartbeatResponse reply;
    for (const uint64_t store : stores) reply = Report(store, stage.id, /*is_new=*/true, stage.ts);
    return {.id = reply.restore_id(), .ts = reply.restore_ts()};
  }

  // These stores learn the present state, and confirm it.
  void Settle(const Ids& stores) {
    for (const uint64_t store : stores) Report(store, Report(store, 0).restore_id());
  }

  absl::StatusOr<v1::SetRestoreResponse> Begin(uint64_t id, const std::string& source,
                                               bool starts_over = false) {
    v1::SetRestoreRequest request;
    request.mutable_begin()->set_id(id);
    request.mutable_begin()->set_source(source);
    request.mutable_begin()->set_description("the data of " + source);
    request.mutable_begin()->set_progress("first");
    request.set_starts_over(starts_over);
    return Call(&Service::SetRestore, request);
  }

  absl::Status Update(uint64_t id, const std::string& progress, bool begins_writing = false) {
    v1::SetRestoreRequest request;
    request.set_begins_writing(begins_writing);
    request.mutable_update()->set_id(id);
    request.mutable_update()->set_progress(progress);
    return Call(&Service::SetRestore, request).status();
  }

  absl::Status End(uint64_t id) {
    v1::SetRestoreRequest request;
    request.set_end_id(id);
    return Call(&Service::SetRestore, request).status();
  }

  v1::SetRestoreResponse Read() { return *Call(&Service::SetRestore, v1::SetRestoreRequest()); }

  Ids Unconfirmed() {
    const v1::SetRestoreResponse response = Read();
    return {response.unconfirmed_store_ids().begin(), response.unconfirmed_store_ids().end()};
  }

  absl::Status NoteBackup(uint64_t snapshot_ts, uint64_t size_bytes) {
    v1::NoteBackupRequest request;
    request.mutable_backup()->set_snapshot_ts(snapshot_ts);
    request.mutable_backup()->set_size_bytes(size_bytes);
    return Call(&Service::NoteBackup, request).status();
  }

  v1::StatusResponse Status() { return *Call(&Service::GetStatus, v1::StatusRequest()); }

  uint64_t Now() { return MakeTimestamp(clock.WallMillis(), 0); }

  void Upgrade() { version_ = kClusterVersionMax; }

  ManualClock clock;

 private:
  void Open() {
    driver_ = *PlacementDriver::Open({.directory = "/pd"}, {.files = *files_,
                                                            .clock = clock,
                                                            .random = random_,
                                                            .executor = executor_,
                                                            .database_executor = executor_});
    service_.emplace(*driver_, executor_);
  }

  uint32_t version_;
  std::shared_ptr<vfs::MemFileSystem> files_ = std::make_shared<vfs::MemFileSystem>();
  Random random_{1};
  ManualExecutor executor_;
  std::unique_ptr<PlacementDriver> driver_;
  std::optional<Service> service_;
};

TEST_CASE("a restore begins a new history, durably", "[pd][service]") {
  Machine pd;
  pd.Exchange({1, 2, 3});
  const auto history = [&] { return pd.Call(&Service::Tso, v1::TsoRequest())->history_ts(); };
  REQUIRE(history() == 0);

  REQUIRE(pd.Begin(7, "backup").ok());
  REQUIRE(pd.Update(7, "", /*begins_writing=*/true).ok());
  pd.CutPower();
  const uint64_t while_writing = history();
  REQUIRE(while_writing != 0);
  REQUIRE(pd.End(7).ok());
  const uint64_t afterwards = history();
  REQUIRE(afterwards > while_writing);
  pd.CutPower();
  REQUIRE(pd.End(7).ok());
  REQUIRE(history() == afterwards);
}

TEST_CASE("each step of a restore survives a power cut", "[pd][restore]") {
  Machine pd;
  REQUIRE_FALSE(pd.Read().has_restore());
  const uint64_t began_ms = pd.clock.WallMillis();
  REQUIRE(pd.Begin(7, "a")->restore().began_ms() == began_ms);
  pd.CutPower();
  REQUIRE(pd.Report(1, 0).restore_id() == 7);
  REQUIRE(pd.Update(7, "half").ok());
  pd.CutPower();
  REQUIRE(pd.Read().restore().progress() == "half");
  REQUIRE(pd.Status().restore().description() == "the data of a");
  REQUIRE(pd.Status().restore().began_ms() == began_ms);
  REQUIRE(pd.Status().restore().progress().empty());
  REQUIRE(pd.End(7).ok());
  pd.CutPower();
  REQUIRE(pd.End(7).ok());
  REQUIRE(pd.Report(1, 7).restore_id() == 0);
  REQUIRE_FALSE(pd.Status().has_restore());
  REQUIRE(absl::IsFailedPrecondition(pd.Update(7, "late")));
}

TEST_CASE("a second run takes over the same source, and another one must start over",
          "[pd][restore]") {
  Machine pd;
  REQUIRE(pd.Begin(7, "a").ok());
  REQUIRE(pd.Update(7, "half").ok());
  REQUIRE(pd.Begin(8, "a")->restore().progress() == "half");
  REQUIRE(absl::IsFailedPrecondition(pd.Update(7, "more")));
  REQUIRE(absl::IsFailedPrecondition(pd.End(7)));

  const absl::Status other = pd.Begin(9, "b").status();
  REQUIRE(absl::IsFailedPrecondition(other));
  REQUIRE_THAT(other.ToString(), Contains("the data of a") && Contains("--start-over"));
  REQUIRE(pd.Begin(9, "b", /*starts_over=*/true)->restore().progress() == "first");
  REQUIRE(pd.Report(1, 8).restore_id() == 9);
}

TEST_CASE("PD learns from one store of a restore that it has lost", "[pd][restore]") {
  Machine pd;
  pd.Exchange({1, 2, 3});
  // A member that lags has the record of an earlier run, or of an earlier step of this one.
  if (const uint64_t known = GENERATE(0U, 6U, 7U); known != 0) REQUIRE(pd.Begin(known, "a").ok());
  pd.clock.Advance(absl::Seconds(1));
  const RestoreStage closed{.id = 7, .ts = pd.Now()};
  REQUIRE(pd.Exchange({1}, closed) == closed);
  REQUIRE(pd.Exchange({2}) == closed);
  REQUIRE(pd.Status().has_restore());
  REQUIRE_THAT(pd.Begin(8, "a").status().ToString(), Contains("--start-over"));
  REQUIRE(pd.Begin(8, "a", /*starts_over=*/true).ok());
  REQUIRE(pd.End(8).ok());
  REQUIRE(pd.Exchange({1}, closed).id == 0);
}

TEST_CASE("a store that missed the end of a restore lets no run start over", "[pd][restore]") {
  Machine pd;
  const RestoreStage open{.id = 0, .ts = pd.Now()};
  pd.clock.Advance(absl::Seconds(1));
  pd.Exchange({3}, {.id = 7, .ts = open.ts - 1});
  REQUIRE(pd.Begin(8, "a", /*starts_over=*/true).ok());
  pd.Exchange({3}, pd.Exchange({3}));
  REQUIRE(pd.Unconfirmed() == Ids{1, 2});
  REQUIRE(pd.Exchange({1}, open) == open);
  REQUIRE_FALSE(pd.Status().has_restore());
  REQUIRE(absl::IsFailedPrecondition(pd.Update(8, "erasing", /*begins_writing=*/true)));
}

TEST_CASE("a run that begins to write gets a later stage, which PD saves", "[pd][restore]") {
  Machine pd;
  pd.Exchange({1, 2, 3});
  REQUIRE(pd.Begin(7, "a").ok());
  const RestoreStage closed = pd.Exchange({1, 2, 3}, pd.Exchange({1}));
  REQUIRE(pd.Unconfirmed().empty());
  REQUIRE(pd.Update(7, "erasing", /*begins_writing=*/true).ok());
  REQUIRE(pd.Unconfirmed() == Ids{1, 2, 3});
  const RestoreStage writing = pd.Exchange({1}, closed);
  REQUIRE(writing.ts > closed.ts);
  pd.CutPower();
  REQUIRE(pd.Exchange({1}, writing) == writing);
  REQUIRE(pd.Read().restore().description() == "the data of a");
}

TEST_CASE("a malformed restore changes nothing", "[pd][restore]") {
  Machine pd;
  REQUIRE(absl::IsInvalidArgument(pd.Begin(0, "a").status()));
  REQUIRE(absl::IsInvalidArgument(pd.Begin(7, "").status()));
  REQUIRE(absl::IsInvalidArgument(pd.Begin(7, std::string(257, 'a')).status()));
  REQUIRE_FALSE(pd.Read().has_restore());
  REQUIRE(pd.Begin(7, "a").ok());
  REQUIRE(absl::IsInvalidArgument(pd.Update(7, std::string(kRestoreProgressBytesMax + 1, 'p'))));
  REQUIRE(absl::IsInvalidArgument(pd.End(0)));
  REQUIRE(pd.Read().restore().progress() == "first");
}

TEST_CASE("stores are unconfirmed until they report the state to this PD", "[pd][restore]") {
  Machine pd;
  REQUIRE(pd.Begin(7, "a")->unconfirmed_store_ids_size() == 3);
  pd.Report(1, 0);
  pd.Settle({2});
  REQUIRE(pd.Unconfirmed() == Ids{1, 3});
  pd.CutPower();
  REQUIRE(pd.Unconfirmed() == Ids{1, 2, 3});
  pd.Settle({2, 3});
  pd.Report(1, 0);  // It learns of the restore, but doesn't confirm it before the end.
  REQUIRE(pd.End(7).ok());
  REQUIRE(pd.Unconfirmed() == Ids{1, 2, 3});
  pd.Settle({1, 2, 3});
  REQUIRE(pd.Unconfirmed().empty());
}

TEST_CASE("PD stops waiting for silent stores only if they are a minority", "[pd][restore]") {
  Machine pd;
  REQUIRE(pd.Begin(7, "a").ok());
  pd.clock.Advance(absl::Milliseconds(kConfirmationAwaitedMs));
  pd.Settle({1});
  REQUIRE(pd.Unconfirmed() == Ids{2, 3});
  pd.Settle({2});
  REQUIRE(pd.Unconfirmed().empty());
  pd.Report(3, 0);
  REQUIRE(pd.Unconfirmed() == Ids{3});
}

TEST_CASE("a closed cluster has no store with an older program", "[pd][restore]") {
  Machine pd;
  pd.Report(2, 0, /*is_new=*/false);
  REQUIRE_THAT(pd.Begin(7, "a").status().ToString(), Contains("store 2 is too old"));
  pd.Report(2, 0);
  REQUIRE(pd.Begin(7, "a").ok());
  REQUIRE_THAT(pd.Report(2, 0, /*is_new=*/false).refusal().message(), Contains("too old"));
}

TEST_CASE("PD keeps the newest backup through a power cut", "[pd][restore]") {
  Machine pd;
  REQUIRE_FALSE(pd.Status().has_last_backup());
  REQUIRE(pd.NoteBackup(pd.Now(), 200).ok());
  REQUIRE(pd.NoteBackup(pd.Now() - 1, 100).ok());
  REQUIRE(absl::IsInvalidArgument(pd.NoteBackup(0, 1)));
  REQUIRE(absl::IsInvalidArgument(pd.NoteBackup(UINT64_MAX, 1)));
  pd.CutPower();
  REQUIRE(pd.Status().last_backup().snapshot_ts() == pd.Now());
  REQUIRE(pd.Status().last_backup().size_bytes() == 200);
}

TEST_CASE("before cluster version 4, PD writes no record that older programs refuse",
          "[pd][restore]") {
  Machine pd(kSplitsVersion - 1);
  REQUIRE(absl::IsFailedPrecondition(pd.Begin(7, "a").status()));
  REQUIRE(pd.NoteBackup(pd.Now(), 200).ok());
  REQUIRE(pd.Status().has_last_backup());
  const bool is_upgraded = GENERATE(false, true);
  if (is_upgraded) pd.Upgrade();
  pd.Settle({1, 2, 3});
  pd.CutPower();
  REQUIRE(pd.Status().has_last_backup() == is_upgraded);
}

}  // namespace
}  // namespace nokv::pd::restore_test
