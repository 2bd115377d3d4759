#include "engine/base/machine_memory.h"

#include "engine/base/processors.h"

#include <catch2/catch.hpp>

#include <filesystem>
#include <fstream>

namespace nokv::machine_memory_test {
namespace {

constexpr uint64_t kMachine = 8ull << 30;

// A directory with files like those of control groups.
class Groups {
 public:
  Groups() {
    std::string name = (std::filesystem::temp_directory_path() / "nokv-groups-XXXXXX").string();
    REQUIRE(mkdtemp(name.data()) != nullptr);
    root_ = name;
  }

  ~Groups() { std::filesystem::remove_all(root_); }

  void Write(const std::string& file, const std::string& text) {
    const std::filesystem::path path = root_ + "/" + file;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  }

  uint64_t Limit(std::string_view groups) { return MemoryWithinGroups(groups, root_, kMachine); }

  uint64_t Quota(const std::string& groups) {
    return ControlGroups{groups, root_}.Limit({"cpu", "cpu.cfs_quota_us", "cpu.max"});
  }

  bool HasQuota(const std::string& groups) { return HasProcessorQuota({groups, root_}); }

 private:
  std::string root_;
};

TEST_CASE("a container's limit of memory counts, however it is told", "[memory]") {
  Groups groups;
  CHECK(groups.Limit("") == kMachine);
  CHECK(groups.Limit("nonsense\n0::/gone\n") == kMachine);
  SECTION("version 2, seen from inside") {
    groups.Write("memory.max", "268435456");
    CHECK(groups.Limit("0::/\n") == 268435456);
  }
  SECTION("version 2, a service in a slice") {
    groups.Write("system.slice/memory.max", "1000000000");
    groups.Write("system.slice/nokv.service/memory.max", "max");
    CHECK(groups.Limit("0::/system.slice/nokv.service\n") == 1000000000);
  }
  SECTION("version 1, with the path that the host sees") {
    groups.Write("memory/memory.limit_in_bytes", "268435456");
    CHECK(groups.Limit("12:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n0::/docker/1\n") ==
          268435456);
  }
  SECTION("version 1, no limit") {
    groups.Write("memory/memory.limit_in_bytes", "9223372036854771712");
    CHECK(groups.Limit("4:memory:/\n") == kMachine);
  }
  CHECK(MemoryLimitBytes() > 0);
}

TEST_CASE("a container's limit of processor time is noticed", "[processors]") {
  Groups groups;
  groups.Write("free/cpu.max", "max 100000");
  groups.Write("limited/cpu.max", "50000 100000");
  groups.Write("cpu/free/cpu.cfs_quota_us", "-1");
  groups.Write("cpu/limited/cpu.cfs_quota_us", "50000");
  CHECK_FALSE(groups.HasQuota("3:cpuset:/limited\n2:cpu,cpuacct:/free\n0::/free\n"));
  CHECK(groups.HasQuota("0::/limited/service\n"));
  CHECK(groups.HasQuota("2:cpu,cpuacct:/limited\n"));
}

TEST_CASE("a CPU quota counts in relation to its period", "[processors]") {
  Groups groups;
  groups.Write("a/cpu.max", "40000 10000");
  groups.Write("cpu/a/cpu.cfs_quota_us", "3000000");
  groups.Write("cpu/a/cpu.cfs_period_us", "1000000");
  CHECK(groups.Quota("0::/a\n") == 400'000);
  CHECK(groups.Quota("2:cpu:/a\n") == 300'000);
}

}  // namespace
}  // namespace nokv::machine_memory_test
