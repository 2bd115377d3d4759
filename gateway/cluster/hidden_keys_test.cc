#include "gateway/cluster/hidden_keys.h"

#include "percolator/mvcc/key_codec.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

namespace nokv::cluster {
namespace {

TEST_CASE("errors for clients have no stored keys and no borders of regions", "[cluster]") {
  const std::string key = mvcc::ShowKey(
      "\xff"
      "r secret: of, another \\xff client");
  CHECK(WithoutStoredKeys(fmt::format("get of key {}: region 3 has no leader", key)) ==
        "get of key (hidden): region 3 has no leader");
  CHECK(WithoutStoredKeys(fmt::format("scan of keys from {0} to {0}", key)) ==
        "scan of keys from (hidden) to (hidden)");
  CHECK(WithoutStoredKeys(fmt::format("key {} is not in region 7 [6162, ) epoch 1/2", key)) ==
        "key (hidden) is not in region 7 epoch 1/2");
  CHECK(WithoutStoredKeys("PD can't be reached") == "PD can't be reached");
}

}  // namespace
}  // namespace nokv::cluster
