#include "pd/client/pd_user_store.h"

#include <catch2/catch.hpp>

#include <deque>
#include <string>
#include <vector>

namespace nokv::pd::user_store_test {
namespace {

// Gives prepared answers, inside the call.
class ScriptedPd final : public PdClient {
 public:
  void Tso(v1::TsoRequest, Done<v1::TsoResponse>) override {}

  void StoreHeartbeat(v1::StoreHeartbeatRequest, Done<v1::StoreHeartbeatResponse>) override {}

  void RegionHeartbeat(v1::RegionHeartbeatRequest, Done<v1::RegionHeartbeatResponse>) override {}

  void GetRegionByKey(v1::GetRegionByKeyRequest, Done<v1::GetRegionByKeyResponse>) override {}

  void ScanRegions(v1::ScanRegionsRequest, Done<v1::ScanRegionsResponse>) override {}

  void AllocId(v1::AllocIdRequest, Done<v1::AllocIdResponse>) override {}

  void GetUsers(v1::GetUsersRequest request, Done<v1::GetUsersResponse> done) override {
    known_version = request.known_version();
    done(list);
  }

  void ChangeUsers(v1::ChangeUsersRequest, Done<v1::ChangeUsersResponse> done) override {
    done(changes.at(0));
    changes.pop_front();
  }

  void List(uint64_t version, bool is_partial, const std::vector<std::string>& names) {
    list = v1::GetUsersResponse();
    list->set_version(version);
    list->set_is_partial(is_partial);
    for (const std::string& name : names) list->add_users(users::EncodeUser({.name = name}));
  }

  absl::StatusOr<v1::GetUsersResponse> list;
  std::deque<absl::StatusOr<v1::ChangeUsersResponse>> changes;
  uint64_t known_version = 0;
};

struct Scene {
  std::string Names() const {
    std::string names;
    for (const auto& [name, account] : directory.Current()->accounts()) names += name;
    return names;
  }

  ScriptedPd pd;
  users::Directory directory;
  std::unique_ptr<users::UserStore> store = NewPdUserStore(pd, directory);
};

TEST_CASE_METHOD(Scene, "PD's news reach the directory, and only news do", "[pd][users]") {
  pd.List(5, false, {"a", "b"});
  REQUIRE(store->Read().ok());
  const auto first = directory.Current()->Find("a");
  const uint64_t generation = directory.generation();
  pd.List(5, true, {});
  REQUIRE(store->Read().ok());
  REQUIRE(pd.known_version == 5);
  REQUIRE(directory.generation() == generation);

  pd.List(6, true, {"c"});
  REQUIRE(store->Read().ok());
  REQUIRE(Names() == "abc");
  pd.List(9, false, {"a", "c"});
  REQUIRE(store->Read().ok());
  REQUIRE(Names() == "ac");
  REQUIRE(directory.Current()->Find("a") == first);
}

TEST_CASE_METHOD(Scene, "users stay if PD fails or forgets them, but not if it refuses",
                 "[pd][users]") {
  pd.list = UnavailableError("no leader");
  REQUIRE_FALSE(store->Read().ok());
  REQUIRE(directory.Current() == nullptr);
  pd.list = UnimplementedError("an old program");
  REQUIRE((*store->Read())->version() == 0);
  REQUIRE_FALSE(directory.Current()->is_checking());

  pd.List(5, false, {"a"});
  REQUIRE(store->Read().ok());
  pd.List(0, false, {});
  REQUIRE(absl::IsFailedPrecondition(store->Read().status()));
  REQUIRE(Names() == "a");
  pd.list = PermissionDeniedError("no node");
  REQUIRE_FALSE(store->Read().ok());
  REQUIRE((directory.Current()->is_checking() && Names().empty()));
  pd.List(5, true, {});
  REQUIRE(store->Read().ok());
  REQUIRE(Names() == "a");
}

TEST_CASE_METHOD(Scene, "a process that starts after PD has lost its users admits no user",
                 "[pd][users]") {
  pd.List(0, false, {});
  pd.list->set_is_checking(true);
  REQUIRE((*store->Read())->is_checking());
  REQUIRE(directory.Current()->is_checking());
  pd.changes = {v1::ChangeUsersResponse()};
  REQUIRE(store->Write({.users = {{.name = "a", .is_administrator = true}}}, 0).ok());
  REQUIRE(directory.Current()->is_checking());
}

TEST_CASE_METHOD(Scene, "a change whose reply is lost is repeated, and then published",
                 "[pd][users]") {
  v1::ChangeUsersResponse made;
  made.set_version(7);
  pd.changes = {UnavailableError("lost"), made, absl::AbortedError("late")};
  REQUIRE(store->Write({.users = {{.name = "a"}}}, 0).ok());
  REQUIRE((Names() == "a" && directory.Current()->version() == 7));
  REQUIRE(absl::IsAborted(store->Write({.users = {{.name = "b"}}}, 0)));
  REQUIRE(Names() == "a");
}

}  // namespace
}  // namespace nokv::pd::user_store_test
