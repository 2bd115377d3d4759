#include "engine/table/block_cursor.h"

#include "engine/table/block_builder.h"
#include "engine/table/test_table.h"

#include <fmt/format.h>

namespace nokv::table::block_cursor_test {
namespace {

// A number whose varint has any of its lengths.
uint64_t AnyNumber(Random& random, uint64_t bits) {
  return random.Next() >> (63 - random.Uniform(bits));
}

uint32_t AnyNumber32(Random& random) { return static_cast<uint32_t>(AnyNumber(random, 32)); }

Version AnyVersion(Random& random, std::string key) {
  Version version{.key = std::move(key), .sequence = AnyNumber(random, 64)};
  version.kind = static_cast<EntryKind>(random.Uniform(4));
  if (version.kind != EntryKind::kDelete && random.OneIn(4)) {
    version.expiry_ms = 1 + AnyNumber(random, 63);
  }
  if (version.kind == EntryKind::kInline) version.value.assign(random.Uniform(300), 'v');
  if (version.entry().has_handle()) {
    version.handle = {AnyNumber32(random), AnyNumber32(random), AnyNumber32(random)};
  }
  if (version.kind == EntryKind::kPart) {
    version.part = {.offset = AnyNumber32(random), .size = 300, .check = AnyNumber32(random)};
    version.value.assign(random.Uniform(65), 'h');
  }
  return version;
}

// With `random`, keys share fewer bytes than they could. The format allows that.
void StartAt(BlockCursor& cursor, const std::vector<Version>& versions, Random* random) {
  BlockBuilder builder;
  std::string_view last;
  for (const Version& version : versions) {
    const size_t shared = CommonPrefix(last, version.key);
    builder.Add(version.entry(), random == nullptr ? shared : random->Uniform(shared + 1));
    last = version.key;
  }
  BlockRef block = Block::Parse(builder.Finish());
  REQUIRE(block);
  cursor.Reset(std::move(block));
  cursor.SeekToFirst();
}

}  // namespace

TEST_CASE("a cursor reads entries of all kinds and sizes, and misses no repeated key", "[table]") {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    Random random(seed);
    std::vector<Version> versions;
    const std::string prefix(random.Uniform(140), 'k');
    for (int i = 0; i < 40; ++i) {
      versions.push_back(AnyVersion(random, fmt::format("{}{}", prefix, random.Uniform(30))));
    }
    std::sort(versions.begin(), versions.end());
    BlockCursor cursor;
    StartAt(cursor, versions, seed % 2 == 0 ? &random : nullptr);
    for (size_t i = 0; i + 1 < versions.size(); ++i) {
      REQUIRE(Version::Of(cursor.entry()) == versions[i]);
      if (versions[i].key == versions[i + 1].key) REQUIRE(cursor.MayRepeatKey());
      REQUIRE(cursor.TryNext());
    }
    REQUIRE_FALSE(cursor.TryNext());
    REQUIRE(Version::Of(cursor.entry()) == versions.back());
  }
}

TEST_CASE("the size of a body may take one, two or three bytes", "[table]") {
  std::vector<Version> versions;
  for (const size_t limit : {1 << 7, 1 << 14}) {
    for (size_t size = limit - 4; size <= limit; ++size) {
      versions.push_back(Inline(fmt::format("key {:05}", size), 1, std::string(size, 'v')));
    }
  }
  BlockCursor cursor;
  StartAt(cursor, versions, nullptr);
  for (const Version& version : versions) {
    REQUIRE(cursor.valid());
    REQUIRE(Version::Of(cursor.entry()) == version);
    cursor.Next();
  }
}

}  // namespace nokv::table::block_cursor_test
