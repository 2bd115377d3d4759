// Fuzzes the reader of RDB files, and stores what it reads. The checksum is at the end of a file,
// so a wrong one hides no code from the fuzzer.
#include "engine/base/check.h"
#include "gateway/command/fake_keyspace.h"
#include "gateway/rdb/test_values.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace nokv::command {
namespace {

// A few bytes can unpack to many, and this keyspace has them all in memory.
constexpr size_t kFuzzedFileBytesMax = 4 << 20;

absl::StatusOr<std::vector<std::string>> FuzzInChunks(std::string_view file, size_t chunk_bytes) {
  ManualClock clock;
  FakeKeyspace keyspace(clock);
  ChunkedBytes source(file, chunk_bytes);
  absl::StatusOr<std::vector<std::string>> lines = StoreFile(source, keyspace, kFuzzedFileBytesMax);
  NOKV_CHECK(!keyspace.is_beyond_limits());
  NOKV_CHECK(!lines.ok() || !keyspace.HasLostRecords());
  return lines;
}

void FuzzRdbBytes(std::string_view file) {
  const absl::StatusOr<std::vector<std::string>> lines = FuzzInChunks(file, SIZE_MAX);
  const absl::Status& status = lines.status();
  NOKV_CHECK(status.ok() || absl::IsDataLoss(status) || absl::IsUnimplemented(status) ||
             absl::IsResourceExhausted(status));
  if (file.size() % 4 == 0) NOKV_CHECK(FuzzInChunks(file, 1 + file.size() % 23) == lines);
}

}  // namespace
}  // namespace nokv::command

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  nokv::command::FuzzRdbBytes({reinterpret_cast<const char*>(data), size});
  return 0;
}
