#include "ops/backup/changes/retention.h"

#include <catch2/catch.hpp>

namespace nokv::backup::retention_test {
namespace {

using Hours = std::vector<uint32_t>;

// The ID of each backup is its hour.
Hours Expired(const Hours& hours, const Retention& retention, uint32_t unplanned = 0) {
  std::vector<DatedBackup> backups;
  for (const uint32_t hour : hours) {
    backups.push_back({hour, uint64_t{hour} * 3'600'000, hour != unplanned});
  }
  return ExpiredBackups(backups, retention);
}

TEST_CASE("unplanned backups push out no planned one", "[backup]") {
  const Retention daily{.count = 3, .period = absl::Hours(24)};
  CHECK(Expired({1, 25, 49, 73}, daily) == Hours{1});
  CHECK(Expired({1, 25, 49, 50, 51, 52}, daily).empty());
  CHECK(Expired({1, 25, 49, 50, 51, 52, 76}, daily) == Hours{1});
  CHECK(Expired({1, 25, 49, 500, 501, 502}, daily) == Hours{1});
  CHECK(Expired({1, 2, 3, 4}, {.count = 2}) == Hours{1, 2});
  CHECK(Expired({1, 2, 3, 4}, {.count = 2}, 3) == Hours{1});
}

TEST_CASE("a time keeps the backup that restores its start", "[backup]") {
  const absl::Duration time = absl::Hours(10);
  CHECK(Expired({1, 5, 15, 20}, {.time = time}) == Hours{1});
  CHECK(Expired({1, 5, 500}, {.time = time}) == Hours{1});
  CHECK(Expired({1, 15, 2, 3, 20}, {.time = time}).empty());  // The clock was wrong for two.
  CHECK(Expired({1, 5, 15, 20}, {.count = 1, .time = time}) == Hours{1});
  CHECK(Expired({1, 5, 15, 20}, {.count = 4, .time = time}).empty());
  CHECK(Expired({1, 5, 15, 20}, {}).empty());
}

}  // namespace
}  // namespace nokv::backup::retention_test
