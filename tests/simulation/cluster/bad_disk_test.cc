// One store has a disk that hangs or is slow. The other stores are a healthy majority of each
// region.
#include "tests/simulation/cluster/steady_run.h"

#include <catch2/catch.hpp>

namespace nokv::simulation::bad_disk_test {

TEST_CASE("regions commit beside a bad disk, whose store leads none until it has recovered",
          "[simulation][cluster]") {
  const absl::Duration slowness = GENERATE(absl::InfiniteDuration(), absl::Milliseconds(700));
  const uint64_t seed = GENERATE(range<uint64_t>(1, 11));
  INFO("seed " << seed << ", each task takes " << absl::FormatDuration(slowness));
  SteadyRun run(seed);
  REQUIRE(run.Pass(20) > 0);
  const uint64_t victim = run.AnyLeader();

  run.cluster().store(victim).SetDiskSlowness(slowness);
  REQUIRE(run.Pass(10) > 1);
  for (int i = 0; i < 4; ++i) {
    REQUIRE(run.Pass(10) > 20);  // With 700 ms for a write, there would be 11.
    REQUIRE(run.LeadersOn(victim) == 0);
  }
  REQUIRE(run.ReportOf(victim).disk.is_slow);

  if (seed % 2 == 0) {
    run.cluster().store(victim).SetDiskSlowness(absl::ZeroDuration());
  } else {
    run.cluster().KillStore(victim, Death::kPowerCut, absl::Seconds(1));
  }
  REQUIRE(run.Pass(40) > 0);
  REQUIRE_FALSE(run.ReportOf(victim).disk.is_slow);
  REQUIRE(run.ReportOf(victim).peers.front().lag < 5);
}

}  // namespace nokv::simulation::bad_disk_test
