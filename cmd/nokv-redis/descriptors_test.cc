#include "cmd/nokv-redis/descriptors.h"

#include <catch2/catch.hpp>

namespace nokv::redis::descriptors_test {
namespace {

TEST_CASE("clients leave descriptors for the data", "[nokv-redis]") {
  CHECK(ClientsWithin(1 << 20, 10'000) == 10'000);
  CHECK(ClientsWithin(11'024, 10'000) == 10'000);
  CHECK(ClientsWithin(4096, 10'000) == 3072);
  CHECK(ClientsWithin(1024, 10'000) == 512);
  CHECK(ClientsWithin(256, 10'000) == 128);
  CHECK(ClientsWithin(256, 5) == 5);
  CHECK(ClientsWithin(1, 10) == 1);
}

TEST_CASE("unfinished handshakes get at most an eighth of the descriptors", "[redis]") {
  CHECK(HandshakesWithin(1024, 1024) == 128);
  CHECK(HandshakesWithin(1 << 20, 1024) == 1024);
}

}  // namespace
}  // namespace nokv::redis::descriptors_test
