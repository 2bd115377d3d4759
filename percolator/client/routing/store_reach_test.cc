#include "percolator/client/routing/store_reach.h"

#include <catch2/catch.hpp>

namespace nokv::client {
namespace {

struct SwitchedNetwork final : KvNetwork {
  void Call(const std::string&, kv::v1::Command, absl::Duration, Done done) override {
    ++calls;
    is_cut ? done(absl::UnavailableError("cut")) : done(kv::v1::CommandResult());
  }

  bool is_cut = true;
  int calls = 0;
};

TEST_CASE("a store is unreachable while it reports to PD and answers nothing", "[client][reach]") {
  SwitchedNetwork network;
  StoreReach reach(network);
  pd::v1::StatusResponse status;
  pd::v1::StoreStatus& store = *status.add_stores();
  store.mutable_store()->set_id(7);
  const auto review_often = [&] {
    for (int i = 0; i < 9; ++i) reach.Review(1, status);
    return reach.Review(1, status).ids;
  };
  REQUIRE(review_often().empty());
  REQUIRE(network.calls == 0);

  kv::v1::Command command;
  command.mutable_get()->mutable_context()->mutable_peer()->set_store_id(7);
  reach.Call("store", command, absl::Seconds(1), [](const auto&) {});
  REQUIRE(reach.Review(1, status).ids.empty());
  store.set_silent_ms(2'000);
  REQUIRE(review_often().empty());
  store.set_silent_ms(0);
  REQUIRE(review_often() == std::vector<uint64_t>{7});
  network.is_cut = false;
  REQUIRE(review_often().empty());
}

}  // namespace
}  // namespace nokv::client
