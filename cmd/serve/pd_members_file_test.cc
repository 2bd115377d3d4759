#include "cmd/serve/address_file.h"
#include "engine/vfs/directories.h"
#include "engine/vfs/mem_file_system.h"

#include <catch2/catch.hpp>

namespace nokv::serve {
namespace {

using MemberAddresses = std::vector<std::string>;

TEST_CASE("a store remembers the members of a group, and not a single PD", "[serve]") {
  vfs::MemFileSystem files;
  REQUIRE(vfs::CreateDirectories(files, "store").ok());
  REQUIRE(WritePdMembers(files, "store", {"a:1"}).ok());
  CHECK(ReadPdMembers(files, "store").value().empty());

  REQUIRE(WritePdMembers(files, "store", {"a:1", "two\nlines:2", "[::1]:3"}).ok());
  CHECK(vfs::ReadFile(files, "store/PD_MEMBERS", 100).value() ==
        "nokv-pd-members 1\na:1\n[::1]:3\n");
  CHECK(ReadPdMembers(files, "store").value() == MemberAddresses{"a:1", "[::1]:3"});

  REQUIRE(WritePdMembers(files, "store", {"b:2"}).ok());  // The group was recovered.
  CHECK(ReadPdMembers(files, "store").value() == MemberAddresses{"b:2"});
}

TEST_CASE("a damaged list of PD's members is an error", "[serve]") {
  vfs::MemFileSystem files;
  REQUIRE(vfs::CreateDirectories(files, "store").ok());
  for (const char* text :
       {"", "nokv-pd-members 2\n", "nokv-pd-members 1\na:1", "nokv-pd-members 1\na\n"}) {
    REQUIRE(vfs::ReplaceFile(files, "store/PD_MEMBERS", text).ok());
    CHECK(absl::IsDataLoss(ReadPdMembers(files, "store").status()));
  }
}

}  // namespace
}  // namespace nokv::serve
