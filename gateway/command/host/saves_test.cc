#include "gateway/command/host/saves.h"

#include <catch2/catch.hpp>

namespace nokv::command::saves_test {
namespace {

struct Saving {
  ManualClock clock;
  Statistics statistics{0};
  Saves saves{clock, statistics};
};

TEST_CASE_METHOD(Saving, "BGSAVE waits for its snapshot, and refuses other saves", "[saves]") {
  REQUIRE(saves.Request(1, SaveKind::kBackground));
  CHECK_FALSE(saves.TakeSave(2));
  CHECK(saves.TakeSave(1));
  CHECK_FALSE(saves.TakeSave(1));
  CHECK(saves.woken().empty());
  saves.NoteSnapshot();
  CHECK(saves.woken() == std::set<uint64_t>{1});
  CHECK(saves.EndWait(1).value().ok());
  for (const SaveKind kind : {SaveKind::kForeground, SaveKind::kBackground, SaveKind::kScheduled}) {
    CHECK_FALSE(saves.Request(2, kind));
  }
  saves.NoteEnd(ResourceExhaustedError("full"));
  CHECK(saves.woken().empty());
  CHECK(saves.has_failed());
}

TEST_CASE_METHOD(Saving, "a second SAVE waits for the first, but not for its outcome", "[saves]") {
  REQUIRE(saves.Request(1, SaveKind::kForeground));
  REQUIRE(saves.Request(2, SaveKind::kForeground));
  saves.NoteSnapshot();
  CHECK(saves.woken().empty());
  saves.NoteEnd(absl::OkStatus());
  CHECK(saves.woken() == std::set<uint64_t>{1, 2});
  CHECK(saves.EndWait(1).has_value());
  CHECK_FALSE(saves.EndWait(2).has_value());
}

TEST_CASE_METHOD(Saving, "an EXEC that runs again schedules one save", "[saves]") {
  CHECK(saves.Request(1, SaveKind::kScheduled));
  CHECK(saves.Request(1, SaveKind::kScheduled));
  CHECK(saves.TakeSave(1));
  CHECK_FALSE(saves.Request(1, SaveKind::kScheduled));
}

TEST_CASE_METHOD(Saving, "after a request, LASTSAVE changes only if a save succeeds", "[saves]") {
  clock.SleepFor(absl::Seconds(5));
  const uint64_t before = saves.ShowLastSaveSeconds();
  CHECK(before == clock.WallMillis() / 1000);
  if (GENERATE(false, true)) {
    clock.SleepFor(absl::Seconds(5));
    REQUIRE(saves.Request(1, SaveKind::kScheduled));
    saves.NoteEnd(ResourceExhaustedError("full"));
  }
  REQUIRE(saves.Request(1, SaveKind::kScheduled));
  CHECK(saves.ShowLastSaveSeconds() == before);
  saves.NoteEnd(absl::OkStatus());
  CHECK(saves.ShowLastSaveSeconds() > before);
}

TEST_CASE_METHOD(Saving, "INFO and LASTSAVE don't change each other before a save", "[saves]") {
  const uint64_t before = saves.ShowLastSaveSeconds();
  clock.SleepFor(absl::Seconds(5));
  const uint64_t in_info = saves.ShowInfoSeconds();
  CHECK(in_info == before + 5);
  REQUIRE(saves.Request(1, SaveKind::kScheduled));
  CHECK(saves.ShowLastSaveSeconds() == before);
  CHECK(saves.ShowInfoSeconds() == in_info);
  saves.NoteEnd(absl::OkStatus());
  CHECK(saves.ShowInfoSeconds() > in_info);
  CHECK(saves.ShowLastSaveSeconds() == saves.ShowInfoSeconds());
}

TEST_CASE_METHOD(Saving, "saves in one second change LASTSAVE only if it was read", "[saves]") {
  const uint64_t first = saves.ShowLastSaveSeconds();
  for (uint64_t reads = 1; reads <= 3; ++reads) {
    for (int i = 0; i < 10; ++i) {
      REQUIRE(saves.Request(1, SaveKind::kScheduled));
      saves.NoteEnd(absl::OkStatus());
    }
    CHECK(saves.ShowLastSaveSeconds() == first + reads);
  }
}

}  // namespace
}  // namespace nokv::command::saves_test
