#include "cmd/serve/address_file.h"

#include "engine/vfs/mem_file_system.h"

#include <catch2/catch.hpp>

namespace nokv::serve::address_file_test {
namespace {

TEST_CASE("addresses are written as lines of text, and read again", "[serve]") {
  vfs::MemFileSystem files;
  REQUIRE(files.CreateDirectory("store").ok());
  CHECK(ReadAddresses(files, "store").value().empty());

  const std::map<StoreId, std::string> addresses = {{2, "two:1"}, {1001, "[::1]:20160"}};
  REQUIRE(WriteAddresses(files, "store", addresses).ok());
  CHECK(vfs::ReadFile(files, "store/ADDRESSES", 100).value() ==
        "nokv-addresses 1\n2 two:1\n1001 [::1]:20160\n");
  CHECK((ReadAddresses(files, "store").value() == addresses));
}

TEST_CASE("a damaged list of addresses is an error", "[serve]") {
  vfs::MemFileSystem files;
  REQUIRE(files.CreateDirectory("store").ok());
  for (const char* text :
       {"", "nokv-addresses 2\n", "nokv-addresses 1\n2 two:1", "nokv-addresses 1\n\n",
        "nokv-addresses 1\n2\n", "nokv-addresses 1\n2 \n", "nokv-addresses 1\nx two:1\n"}) {
    CAPTURE(text);
    REQUIRE(vfs::ReplaceFile(files, "store/ADDRESSES", text).ok());
    CHECK(absl::IsDataLoss(ReadAddresses(files, "store").status()));
  }
}

}  // namespace
}  // namespace nokv::serve::address_file_test
