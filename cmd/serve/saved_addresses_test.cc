#include "cmd/serve/saved_addresses.h"

#include "engine/vfs/directories.h"
#include "engine/vfs/mem_file_system.h"

#include <catch2/catch.hpp>

namespace nokv::serve::saved_addresses_test {

// The directory of store 1. The PDs that its flag names were replaced by others.
struct Directory {
  Directory() {
    REQUIRE(vfs::CreateDirectories(files, "store").ok());
    SavedAddresses first(files, "store", {});
    first.SaveStores({{1, "one:1"}, {2, "two:1"}});
    first.SavePdMembers({"pd4:1", "pd5:1"});
  }

  SavedAddresses Start(const store::Home& now) {
    return {files, "store", {.store = 1, .home = home, .now = now, .needs_addresses = true}};
  }

  std::string UsedAt(const store::Home& now) {
    SavedAddresses saved = Start(now);
    return fmt::format("{} stores, {} PDs", saved.stores().size(), saved.pd_members().size());
  }

  vfs::MemFileSystem files;
  std::optional<store::Home> home = store::Home{"one:1", {"pd1:1", "127.0.0.1:1"}};
};

TEST_CASE_METHOD(Directory, "saved addresses are used only where they belong", "[serve]") {
  CHECK(UsedAt({"one:1", {"pd1:1"}}) == "2 stores, 2 PDs");
  CHECK(UsedAt({"moved:1", {"pd1:1"}}) == "0 stores, 2 PDs");
  CHECK(UsedAt({"moved:1", {"pd4:1"}}) == "0 stores, 2 PDs");
  CHECK(UsedAt({"one:1", {"test:1"}}) == "0 stores, 0 PDs");
  CHECK(UsedAt({"copy:1", {"127.0.0.1:1"}}) == "0 stores, 0 PDs");
  home.reset();  // An older program wrote the directory.
  CHECK(UsedAt({"one:1", {"pd1:1"}}) == "2 stores, 2 PDs");
  CHECK(UsedAt({"copy:1", {"test:1"}}) == "0 stores, 0 PDs");
  Start({"one:1", {"pd1:1"}}).SaveStores({});  // It had the addresses from a topology.
  CHECK(UsedAt({"copy:1", {"test:1"}}) == "0 stores, 0 PDs");
}

TEST_CASE_METHOD(Directory, "saved addresses are replaced when another PD accepts the store",
                 "[serve]") {
  const store::Home away{"copy:1", {"test:1"}};
  SavedAddresses saved = Start(away);
  saved.SaveStores({{1, "copy:1"}});
  CHECK(UsedAt(*home) == "2 stores, 2 PDs");
  REQUIRE(saved.MoveHome().ok());
  home = away;
  CHECK(UsedAt(away) == "1 stores, 0 PDs");
}

}  // namespace nokv::serve::saved_addresses_test
