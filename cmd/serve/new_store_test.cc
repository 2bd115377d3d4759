#include "cmd/serve/new_store.h"

#include "cmd/serve/test_pd.h"
#include "engine/vfs/mem_file_system.h"

#include <catch2/catch.hpp>

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::serve::new_store_test {
namespace {

// Fails with each of `errors` once, and then gives out store 5 of cluster 7.
class JoiningPd final : public SilentPd {
 public:
  void JoinStore(pd::v1::JoinStoreRequest request,
                 pd::Done<pd::v1::JoinStoreResponse> done) override {
    requests.push_back(std::move(request));
    if (!errors.empty()) {
      const absl::Status error = errors.front();
      errors.pop_front();
      return done(error);
    }
    pd::v1::JoinStoreResponse response;
    response.set_cluster_id(7);
    response.set_store_id(5);
    done(response);
  }

  void GetRegionByKey(pd::v1::GetRegionByKeyRequest,
                      pd::Done<pd::v1::GetRegionByKeyResponse> done) override {
    pd::v1::GetRegionByKeyResponse response;
    response.set_cluster_id(7);
    done(response);
  }

  std::deque<absl::Status> errors;
  std::vector<pd::v1::JoinStoreRequest> requests;
};

struct NewMachine {
  // Opens the directory, as a start of the store does.
  absl::Status Start() {
    Options db_options;
    db_options.directory = "store";
    db_options.background_work = false;
    db_options.reserve_bytes = 0;
    db_options.memory_bytes = 4 << 20;
    db_options.environment.files = &files;
    db_options.groups = true;
    db_options.durability = Durability::kProcess;
    ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, DB::Open(db_options));
    const PatientPd patient{
        .client = driver, .address = "pd:1", .clock = clock, .should_stop = [] { return false; }};
    return LearnIds(patient, *db, random, options);
  }

  vfs::MemFileSystem files;
  JoiningPd driver;
  ManualClock clock;
  Random random{1};
  store::StoreOptions options{.address = "store:1"};
};

TEST_CASE("a store without an ID waits until PD gives it one", "[serve]") {
  NewMachine machine;
  machine.driver.errors = {UnavailableError("away"), UnavailableError("away")};
  REQUIRE(machine.Start().ok());
  CHECK(machine.options.cluster_id == 7);
  CHECK(machine.options.store_id == 5);
  REQUIRE(machine.driver.requests.size() == 3);
  CHECK(machine.driver.requests[2].address() == "store:1");
  CHECK(machine.driver.requests[2].identity() != 0);
}

TEST_CASE("a store that was refused asks with the same identity at its next start", "[serve]") {
  NewMachine machine;
  machine.driver.errors.assign(100, FailedPreconditionError("store 2 has this address"));
  CHECK_THAT(machine.Start().ToString(), Catch::Contains("store 2 has this address"));
  CHECK(machine.options.store_id == 0);
  machine.driver.errors.clear();
  REQUIRE(machine.Start().ok());
  CHECK(machine.driver.requests.front().identity() == machine.driver.requests.back().identity());
}

TEST_CASE("a new store waits for the address of one that has just ended", "[serve]") {
  NewMachine machine;
  machine.driver.errors.assign(12, FailedPreconditionError("store 2 has this address"));
  REQUIRE(machine.Start().ok());
}

TEST_CASE("an older PD gives out no IDs, and the error says what to do", "[serve]") {
  NewMachine machine;
  machine.driver.errors = {UnimplementedError("no such call")};
  CHECK_THAT(machine.Start().ToString(), Catch::Contains("--store-id"));
}

TEST_CASE("a store with an ID asks only for the cluster", "[serve]") {
  NewMachine machine;
  machine.options.store_id = 3;
  REQUIRE(machine.Start().ok());
  CHECK(machine.options.cluster_id == 7);
  CHECK(machine.options.store_id == 3);
  CHECK(machine.driver.requests.empty());
}

}  // namespace
}  // namespace nokv::serve::new_store_test
