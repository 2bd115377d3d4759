#include "ops/import/follow/spool.h"

#include "engine/vfs/mem_file_system.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

namespace nokv::backup {
namespace {

TEST_CASE("a spool keeps the order, and takes at most half of the disk", "[follow]") {
  constexpr uint64_t kCapacityBytes = 1 << 20;
  vfs::MemFileSystem files;
  files.SetCapacityBytes(kCapacityBytes);
  Spool spool(files, "/", 8192);
  Random random(1);
  std::string added;
  std::string taken;
  const auto take = [&] {
    const absl::StatusOr<std::optional<Piece>> piece = spool.Take();
    REQUIRE_OK(piece.status());
    if (*piece) taken += (*piece)->bytes;
    return piece->has_value();
  };
  while (spool.has_room()) {
    const std::string bytes(4096, static_cast<char>(random.Next()));
    spool.AddBytes(bytes);
    added += bytes;
    if (random.OneIn(5)) take();
  }
  REQUIRE(files.UsedBytes() > kCapacityBytes / 3);
  REQUIRE(files.UsedBytes() <= kCapacityBytes / 2);
  while (take()) {
  }
  REQUIRE((taken == added));
  REQUIRE(files.UsedBytes() == 0);
}

}  // namespace
}  // namespace nokv::backup
