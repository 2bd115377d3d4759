// Tests how a single PD keeps users. tests/simulation/pd tests them in a group.
#include "engine/vfs/mem_file_system.h"
#include "pd/service/service.h"
#include "pd/storage/user_records.h"

#include <catch2/catch.hpp>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::pd::users_test {
namespace {

using Catch::Contains;
using meta::v1::TlsMode;

// PD with one region on stores 1 and 2. Both have reported.
class Machine {
 public:
  explicit Machine(uint32_t version = kClusterVersionMax) : version_(version) {
    Open();
    REQUIRE(driver_->Bootstrap({Region{.id = 1, .peers = {{11, 1}, {12, 2}}}}).ok());
    Report(1);
    Report(2);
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
    std::optional<absl::StatusOr<Response>> answer;
    ((*service_).*call)(std::move(request), [&answer](absl::StatusOr<Response> response) {
      answer = std::move(response);
    });
    while (!answer.has_value()) REQUIRE(executor_.RunOne());
    return *std::move(answer);
  }

  void Report(uint64_t store, TlsMode mode = meta::v1::TLS_MODE_REQUIRE) {
    v1::StoreHeartbeatRequest request;
    request.set_store_id(store);
    request.set_identity(store);
    request.set_address("s" + std::to_string(store) + ":1");
    request.set_cluster_version_max(version_);
    request.mutable_stats()->mutable_security()->set_tls_mode(mode);
    REQUIRE(Call(&Service::StoreHeartbeat, request).ok());
  }

  v1::GetUsersResponse Get(uint64_t known_version = 0) {
    v1::GetUsersRequest request;
    request.set_known_version(known_version);
    return *Call(&Service::GetUsers, request);
  }

  // The names in an answer, after a plus if it is partial.
  std::string Names(uint64_t known_version = 0) {
    const v1::GetUsersResponse response = Get(known_version);
    std::string names = response.is_partial() ? "+" : "";
    for (const std::string& encoded : response.users()) names += users::DecodeUser(encoded)->name;
    return names;
  }

  absl::StatusOr<uint64_t> Make(const users::Change& change, std::optional<uint64_t> version = {}) {
    v1::ChangeUsersRequest request;
    request.set_version(version.value_or(Get().version()));
    for (const users::User& user : change.users) request.add_users(users::EncodeUser(user));
    for (const std::string& name : change.removed_names) request.add_removed_names(name);
    if (change.is_checking.has_value()) request.set_is_checking(*change.is_checking);
    ASSIGN_OR_RETURN(const v1::ChangeUsersResponse made, Call(&Service::ChangeUsers, request));
    return made.version();
  }

  v1::StatusResponse Status() {
    driver_->Tick();
    return *Call(&Service::GetStatus, v1::StatusRequest());
  }

  ManualClock clock;
  std::vector<std::string> members_without_tls;

 private:
  void Open() {
    driver_ = *PlacementDriver::Open({.directory = "/pd"}, {.files = *files_,
                                                            .clock = clock,
                                                            .random = random_,
                                                            .executor = executor_,
                                                            .database_executor = executor_});
    service_.emplace(*driver_, executor_,
                     ServiceOptions{.members_without_tls = [this] { return members_without_tls; }});
  }

  uint32_t version_;
  std::shared_ptr<vfs::MemFileSystem> files_ = std::make_shared<vfs::MemFileSystem>();
  Random random_{1};
  ManualExecutor executor_;
  std::unique_ptr<PlacementDriver> driver_;
  std::optional<Service> service_;
};

users::Change Adding(const std::string& name) {
  return {.users = {{.name = name, .is_administrator = true}}};
}

TEST_CASE("each change of users survives a power cut, and others get only the news",
          "[pd][users]") {
  Machine pd;
  REQUIRE(pd.Get().version() == 0);
  const users::User user{.name = "a\xff", .grants = {{.prefix = "p", .may_read = true}}};
  const uint64_t first = *pd.Make({.users = {user}});
  pd.CutPower();
  REQUIRE(*users::DecodeUser(pd.Get().users(0)) == user);
  const uint64_t second = *pd.Make(Adding("b"));
  pd.CutPower();
  REQUIRE(pd.Names() ==
          "a\xff"
          "b");
  REQUIRE(pd.Names(first) == "+b");
  REQUIRE(pd.Names(second) == "+");

  const uint64_t third = *pd.Make({.removed_names = {user.name}});
  REQUIRE(pd.Make(Adding("c")).ok());
  pd.CutPower();
  REQUIRE(pd.Names(second) == "bc");
  REQUIRE(pd.Names(third) == "+c");
}

TEST_CASE("a version that PD has lost gets a complete answer, and is not used again",
          "[pd][users]") {
  Machine lost;
  Machine pd;
  REQUIRE(*pd.Make(Adding("a")) == *lost.Make(Adding("a")));
  lost.clock.Advance(absl::Seconds(1));
  const uint64_t version = *lost.Make(Adding("b"));
  REQUIRE(pd.Names(version) == "a");
  pd.clock.Advance(absl::Seconds(2));
  REQUIRE(*pd.Make(Adding("c")) > version);
  REQUIRE(pd.Names(version) == "ac");
}

TEST_CASE("a repeated change of users gets its first answer, and another is aborted",
          "[pd][users]") {
  Machine pd;
  const uint64_t added = *pd.Make(Adding("a"), 0);
  REQUIRE(pd.Make({.removed_names = {"a"}}).ok());
  pd.CutPower();
  REQUIRE(*pd.Make(Adding("a"), 0) == added);
  REQUIRE(absl::IsAborted(pd.Make(Adding("b"), 0).status()));
  REQUIRE(absl::IsAborted(pd.Make(Adding("a"), added).status()));
  REQUIRE(pd.Names().empty());
}

TEST_CASE("an invalid change of users changes nothing", "[pd][users]") {
  REQUIRE_THAT(Machine(kSplitsVersion - 1).Make(Adding("a")).status().ToString(),
               Contains("before cluster version 4"));
  Machine pd;
  REQUIRE(absl::IsInvalidArgument(pd.Make({.users = {{.name = "a"}, {.name = "b c"}}}).status()));
  REQUIRE_THAT(pd.Make({.is_checking = true}).status().ToString(), Contains("administrator"));
  v1::ChangeUsersRequest request;
  request.add_users("\x01\x7f");
  REQUIRE(absl::IsInvalidArgument(pd.Call(&Service::ChangeUsers, request).status()));
  REQUIRE(pd.Get().version() == 0);
}

TEST_CASE("checking begins only when all processes that may run require TLS", "[pd][users]") {
  Machine pd;
  const auto enable = [&pd] { return pd.Make({.is_checking = true}).status().ToString(); };
  REQUIRE(pd.Make(Adding("a")).ok());
  pd.members_without_tls = {"PD member 3"};
  pd.Report(2, meta::v1::TLS_MODE_PREFER);
  REQUIRE_THAT(enable(), Contains("TLS: PD member 3, store 2 at s2:1;"));
  REQUIRE(pd.Status().stores(1).stats().security().tls_mode() == meta::v1::TLS_MODE_PREFER);
  REQUIRE_FALSE(pd.Status().checks_users());

  pd.members_without_tls.clear();
  pd.CutPower();
  pd.Report(1);
  REQUIRE_THAT(enable(), Contains("TLS: store 2 at s2:1 (it has not reported yet);"));
  pd.clock.Advance(absl::Hours(1));
  REQUIRE(enable() == "OK");
  pd.CutPower();
  REQUIRE((pd.Status().checks_users() && pd.Get().is_checking()));
  REQUIRE(pd.Make(Adding("b")).ok());
  REQUIRE(pd.Make({.is_checking = false}).ok());
}

TEST_CASE("the records of users have these bytes, and others are refused", "[pd][users]") {
  const UserSettings settings{.version = 300,
                              .removal_version = 2,
                              .is_checking = true,
                              .last_changes = {{.version = 300, .checksum = 7}}};
  const std::string encoded = EncodeUserSettings(settings);
  REQUIRE(encoded == "\x01\xac\x02\x02\x01\x01\xac\x02\x07");
  const std::string inner = users::EncodeUser({.name = "-"});
  const std::string user = EncodeSavedUser({.name = "al"}, 5);
  REQUIRE(user == "\x01\x05" + std::string(1, static_cast<char>(inner.size())) + inner);

  SavedUsers saved;
  REQUIRE((AddUserRecord("ual", user, saved).ok() && AddUserRecord("w", encoded, saved).ok()));
  REQUIRE((saved.settings == settings && saved.all.at(0).user.name == "al"));
  for (const auto& [key, value] : {std::pair("ual", user), std::pair("w", encoded)}) {
    for (size_t size = 0; size < value.size(); ++size) {
      REQUIRE(absl::IsDataLoss(AddUserRecord(key, value.substr(0, size), saved)));
    }
    REQUIRE(absl::IsUnimplemented(AddUserRecord(key, "\x02" + value.substr(1), saved)));
  }
}

}  // namespace
}  // namespace nokv::pd::users_test
