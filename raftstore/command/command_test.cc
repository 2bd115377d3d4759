#include "raftstore/command/command.h"

#include "engine/base/random.h"

#include <catch2/catch.hpp>

namespace nokv::command {
namespace {

using mvcc::Change;
using mvcc::Family;

std::vector<Change> TwoChanges() {
  return {{.kind = Change::Kind::kSet, .family = Family::kWrite, .key = "k1", .value = "v1"},
          {.kind = Change::Kind::kDelete, .family = Family::kLock, .key = "k2"}};
}

std::string TwoCommands() {
  EntryBuilder builder;
  builder.AddWrite(3, TwoChanges());
  builder.AddCompact(4, 200);
  return builder.Take();
}

}  // namespace

TEST_CASE("commands come back from an entry's bytes in their order", "[command]") {
  const std::string bytes = TwoCommands();
  DecodedEntry entry;
  REQUIRE(DecodeEntry(bytes, entry).ok());
  REQUIRE(entry.commands.size() == 2);
  REQUIRE(entry.commands[0].kind == Kind::kWrite);
  REQUIRE(entry.commands[0].region_version == 3);
  const auto changes = entry.ChangesOf(entry.commands[0]);
  REQUIRE(changes.size() == 2);
  REQUIRE(changes[0].family == Family::kWrite);
  REQUIRE_FALSE(changes[0].is_delete);
  REQUIRE(changes[0].key == "k1");
  REQUIRE(changes[0].value == "v1");
  REQUIRE(changes[1].family == Family::kLock);
  REQUIRE(changes[1].is_delete);
  REQUIRE(changes[1].key == "k2");
  REQUIRE(entry.commands[1].kind == Kind::kCompact);
  REQUIRE(entry.commands[1].region_version == 4);
  REQUIRE(entry.commands[1].compact_index == 200);
  REQUIRE(entry.ChangesOf(entry.commands[1]).empty());
}

TEST_CASE("an entry's bytes are these", "[command][format]") {
  const std::string expected("\x01\x02\x01\x03\x02\x02\x02k1\x02v1\x11\x02k2\x02\x04\xc8\x01", 20);
  REQUIRE(TwoCommands() == expected);
}

TEST_CASE("the bytes of a comparison are these", "[command][format]") {
  EntryBuilder builder;
  builder.AddCompareRows(3, 1);
  const std::string bytes = builder.Take();
  REQUIRE(bytes == std::string("\x01\x01\x04\x03\x01", 5));
  DecodedEntry entry;
  REQUIRE(DecodeEntry(bytes, entry).ok());
  REQUIRE(entry.commands.size() == 1);
  REQUIRE(entry.commands[0].kind == Kind::kCompareRows);
  REQUIRE(entry.commands[0].region_version == 3);
  REQUIRE(entry.commands[0].hash_method == 1);
  REQUIRE(absl::IsDataLoss(DecodeEntry(bytes.substr(0, 4), entry)));
}

TEST_CASE("the bytes of a split are these", "[command][format]") {
  EntryBuilder builder;
  builder.AddSplit(3, "key", 300);
  const std::string bytes = builder.Take();
  REQUIRE(bytes == "\x01\x01\x05\x03\xac\x02\x03key");
  DecodedEntry entry;
  REQUIRE(DecodeEntry(bytes, entry).ok());
  REQUIRE(entry.commands.size() == 1);
  REQUIRE(entry.commands[0].kind == Kind::kSplit);
  REQUIRE(entry.commands[0].region_version == 3);
  REQUIRE(entry.commands[0].new_region == 300);
  REQUIRE(entry.commands[0].split_key == "key");
  for (size_t size = 1; size < bytes.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeEntry(bytes.substr(0, size), entry)));
  }
}

TEST_CASE("the bytes of a step of a merge are these", "[command][format]") {
  EntryBuilder builder;
  builder.AddMerge(7, MergeStep::kAbsorb, "right");
  std::string bytes = builder.Take();
  REQUIRE(bytes == "\x01\x01\x06\x07\x03\x05right");
  DecodedEntry entry;
  REQUIRE(DecodeEntry(bytes, entry).ok());
  REQUIRE(entry.commands.size() == 1);
  REQUIRE(entry.commands[0].kind == Kind::kMerge);
  REQUIRE(entry.commands[0].region_version == 7);
  REQUIRE(entry.commands[0].merge_step == MergeStep::kAbsorb);
  REQUIRE(entry.commands[0].other_region == "right");
  for (size_t size = 1; size < bytes.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeEntry(bytes.substr(0, size), entry)));
  }
  bytes[4] = 7;
  REQUIRE(absl::IsUnimplemented(DecodeEntry(bytes, entry)));
}

TEST_CASE("an entry without bytes has no commands", "[command]") {
  DecodedEntry entry;
  REQUIRE(DecodeEntry(TwoCommands(), entry).ok());
  REQUIRE(DecodeEntry("", entry).ok());
  REQUIRE(entry.commands.empty());
}

TEST_CASE("a builder is empty after its entry was taken, and counts what it holds", "[command]") {
  EntryBuilder builder;
  REQUIRE(builder.empty());
  builder.AddWrite(1, TwoChanges());
  REQUIRE(builder.count() == 1);
  const size_t counted = builder.size_bytes();
  REQUIRE(counted <= SizeBytes(TwoChanges()) + 4);
  REQUIRE(builder.Take().size() <= counted);
  REQUIRE(builder.empty());
  DecodedEntry entry;
  REQUIRE(DecodeEntry(builder.Take(), entry).ok());
  REQUIRE(entry.commands.empty());
}

TEST_CASE("damaged entries are refused and never crash", "[command][hostile]") {
  const std::string good = TwoCommands();
  DecodedEntry entry;
  for (size_t size = 1; size < good.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeEntry(good.substr(0, size), entry)));
  }
  REQUIRE(absl::IsDataLoss(DecodeEntry(good + "x", entry)));
  REQUIRE(absl::IsUnimplemented(DecodeEntry("\x02\x01", entry)));
  REQUIRE(absl::IsUnimplemented(DecodeEntry("\x01\x01\x7f\x01", entry)));
  // Too many commands, too many changes, and an unknown family.
  REQUIRE(absl::IsDataLoss(DecodeEntry("\x01\xff\xff\xff\xff\x0f", entry)));
  REQUIRE(absl::IsDataLoss(DecodeEntry("\x01\x01\x01\x01\xff\xff\x7f", entry)));
  REQUIRE(absl::IsDataLoss(DecodeEntry("\x01\x01\x01\x01\x01\x03\x01k\x01v", entry)));
  Random random(7);
  for (int i = 0; i < 50'000; ++i) {
    std::string bytes = good;
    for (uint64_t flips = 1 + random.Uniform(3); flips > 0; --flips) {
      bytes[random.Uniform(bytes.size())] = static_cast<char>(random.Next());
    }
    const absl::Status status = DecodeEntry(bytes, entry);
    INFO("change " << i << " of seed 7: " << status.ToString());
    REQUIRE((status.ok() || absl::IsDataLoss(status) || absl::IsUnimplemented(status)));
  }
}

}  // namespace nokv::command
