// Tests the boundaries and the cases that tests/integration/tools/doctor_test.py can't cause
// everywhere.
#include "cmd/nokv/doctor/judge.h"

#include "cmd/nokv/doctor/observe.h"
#include "cmd/nokv/doctor/report.h"

#include <catch2/catch.hpp>

namespace nokv::doctor {
namespace {

std::string NamesIn(const Lines& lines) {
  std::string names;
  for (const Line& line : lines) {
    CHECK(line.next_step.empty() == line.finding.name.empty());
    if (!names.empty() && !line.finding.name.empty()) names += " ";
    names += line.finding.name;
  }
  return names;
}

DiskFacts GoodDisk() {
  return {.existing = "/data",
          .probe = {.step = DiskProbe::Step::kDone,
                    .capacity_bytes = uint64_t{5} << 30,
                    .free_bytes = uint64_t{4} << 30,
                    .syncs = 3,
                    .sync_micros = {900, 99'999, 999'999}},
          .mount = Mount{.type = "ext4", .point = "/data"}};
}

TEST_CASE("each program has its own need of space", "[doctor]") {
  const auto judged = [](Program program, uint64_t free_mib) {
    DiskFacts disk = GoodDisk();
    disk.probe.free_bytes = free_mib << 20;
    return NamesIn(JudgeDisk({.program = program}, disk));
  };
  CHECK(judged(Program::kStore, 511) == "space_too_low");
  CHECK(judged(Program::kStore, 512) == "space_low");
  CHECK(judged(Program::kStore, 1024).empty());
  CHECK(judged(Program::kPd, 23) == "space_too_low");
  CHECK(judged(Program::kPd, 511) == "space_low");
  CHECK(judged(Program::kDatabase, 512).empty());
  CHECK(judged(Program::kAny, 511) == "space_low");
}

TEST_CASE("the files of other programs don't make a disk nearly full", "[doctor]") {
  DiskFacts disk = GoodDisk();
  disk.probe.capacity_bytes = uint64_t{1} << 40;
  CHECK(NamesIn(JudgeDisk({.program = Program::kStore}, disk)).empty());
}

TEST_CASE("syncs are slow by their median or by their worst", "[doctor]") {
  DiskFacts disk = GoodDisk();
  CHECK(NamesIn(JudgeDisk({}, disk)).empty());
  ++disk.probe.sync_micros[GENERATE(size_t{1}, size_t{2})];
  CHECK(NamesIn(JudgeDisk({}, disk)) == "sync_slow");
}

TEST_CASE("a mount is found by its ID, and a network's file system is not local", "[doctor]") {
  constexpr std::string_view kTable =
      "2 1 8:1 / / rw - xfs /dev/sda1 rw\n"
      "25 2 0:9 / /my\\040data rw,noatime shared:1 master:2 - nfs4 server:/x rw,vers=4.2\n"
      "26 2 0:9 / /cut rw a b c - nfs4\n";
  CHECK_FALSE(FindMount(kTable, 5));
  CHECK_FALSE(FindMount(kTable, 26));
  DiskFacts disk = GoodDisk();
  disk.mount = FindMount(kTable, 25);
  REQUIRE(disk.mount);
  CHECK(disk.mount->point == "/my data");
  CHECK(NamesIn(JudgeDisk({}, disk)) == "file_system_not_local");
}

TEST_CASE("hosts are matched as TLS clients do it", "[doctor]") {
  const tls::Description listed{.identity = {.common_name = "db"},
                                .hosts = {"*.stores.test", "Pd.test", "0:0:0:0:0:0:0:1"}};
  for (const char* host : {"a.stores.test", "pd.TEST.", "::1"}) CHECK(IsValidForHost(listed, host));
  for (const char* host : {"a.b.stores.test", "stores.test", "db", "127.0.0.1"}) {
    CHECK_FALSE(IsValidForHost(listed, host));
  }
  CHECK(IsValidForHost({.identity = {.common_name = "db"}, .hosts = {"127.0.0.1"}}, "db"));
}

TEST_CASE("the first member of PD needs no other, but a store does", "[doctor]") {
  const ClusterFacts facts{.peers = {{.address = "pd:1", .reach = Reach::kNotListening},
                                     {.address = "pd2:1", .reach = Reach::kNameUnknown}}};
  CHECK_FALSE(HasProblem(JudgeCluster({.program = Program::kPd}, facts)));
  CHECK(NamesIn(JudgeCluster({.program = Program::kStore}, facts)) ==
        "peer_not_listening peer_name_unknown pd_unreachable");
}

TEST_CASE("a peer's words are escaped", "[doctor]") {
  const Lines lines = JudgeCluster(
      {}, {.peers = {{.address = "\x1b[2J:1", .reach = Reach::kDenied, .detail = "\xff\n"}}});
  CHECK_THAT(LineText(lines[0]), Catch::Contains(R"(\x1b[2J:1)") && Catch::Contains(R"(\xff\x0a)"));
  CHECK_THAT(ReportJson(lines), Catch::Contains(R"(\\xff\\x0a)"));
}

}  // namespace
}  // namespace nokv::doctor
