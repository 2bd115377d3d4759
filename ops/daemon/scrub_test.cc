#include "ops/daemon/scrub.h"

#include "engine/base/random.h"
#include "engine/db.h"
#include "engine/vfs/mem_file_system.h"

#include <catch2/catch.hpp>

namespace nokv::daemon::scrub_test {
namespace {

// A database of 4 MB, which takes about ten steps.
struct Scrubbed {
  Scrubbed() {
    Restart();
    Random random(1);
    for (int i = 0; i < 400; ++i) {
      std::string value = fmt::format("<{}>", i);
      while (value.size() < 10'000) value += static_cast<char>(random.Uniform(256));
      REQUIRE(db->Set(std::to_string(i), value).ok());
    }
    REQUIRE(db->Flush().ok());
  }

  void Restart(absl::Duration interval = absl::Hours(1)) {
    scrub.reset();
    db.reset();
    Options options;
    options.directory = "db";
    options.environment.files = &files;
    db = DB::Open(options).value();
    scrub.emplace(*db->integrity(), "db", interval, files, clock);
  }

  // Returns the number of ticks until no pass runs.
  int Finish() {
    int ticks = 0;
    do {
      clock.Advance(Scrub::kTickInterval);
      scrub->Tick();
      REQUIRE(++ticks < 1'000);
    } while (scrub->status().pass_began_ms != 0);
    return ticks;
  }

  void DamageValue() {
    const std::vector<std::string> names = files.List("db").value();
    for (const std::string& name : names) {
      const size_t at = vfs::ReadFile(files, "db/" + name, 1 << 30).value_or("").find("<200>");
      if (at != std::string::npos) REQUIRE(files.FlipBit("db/" + name, at + 100, 0).ok());
    }
  }

  vfs::MemFileSystem files;
  ManualClock clock;
  std::unique_ptr<DB> db;
  std::optional<Scrub> scrub;
};

TEST_CASE_METHOD(Scrubbed, "a scrub keeps its pace and its position through restarts", "[daemon]") {
  const int whole = Finish();
  CHECK(whole >= 8);
  const uint64_t first_ms = scrub->status().last_pass_ms;
  CHECK(first_ms == clock.WallMillis());
  Restart();
  Finish();
  CHECK(scrub->status().last_pass_ms == first_ms);

  clock.Advance(absl::Hours(1));
  for (int i = 0; i < 5; ++i) scrub->Tick();
  // The database stays open, because it would read its only segment from the start again.
  scrub.emplace(*db->integrity(), "db", absl::Hours(1), files, clock);
  CHECK(Finish() == whole - 5);
  CHECK(scrub->status().last_pass_ms == clock.WallMillis());
}

TEST_CASE_METHOD(Scrubbed, "a restart doesn't hide damage until the next interval", "[daemon]") {
  DamageValue();
  for (int start = 0; start < 2; ++start) {
    Finish();
    CHECK(scrub->status().damaged_files == 1);
    CHECK(files.Exists("db/" + scrub->status().last_damage));
    Restart();
  }
}

TEST_CASE_METHOD(Scrubbed, "damage that a read has found starts one pass", "[daemon]") {
  Finish();
  DamageValue();
  Restart();
  REQUIRE_FALSE(db->Get("200").ok());
  Finish();  // This tick notes the damage.
  CHECK(Finish() > 1);
  CHECK(Finish() == 1);
}

TEST_CASE_METHOD(Scrubbed, "a damaged file of the scrub's progress starts a pass", "[daemon]") {
  Finish();
  REQUIRE(files.FlipBit("db/.scrub", 10, 0).ok());
  Restart(ScrubIntervalOf("inf").value());
  Finish();
  CHECK(scrub->status() == ScrubStatus());
  Restart();
  CHECK(Finish() > 1);
}

}  // namespace
}  // namespace nokv::daemon::scrub_test
