// Fuzzes the readers of dumps, of values and of functions. The input is a dump without its version
// and checksum, after one byte that chooses the dialect and the size of parts.
//
// A value that RESTORE accepts must be the same when it is stored in small parts.
#include "engine/base/check.h"
#include "gateway/command/fake_keyspace.h"
#include "gateway/rdb/crc64.h"
#include "gateway/rdb/dump_reader.h"
#include "gateway/rdb/function_dump.h"
#include "gateway/rdb/test_values.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::command {
namespace {

constexpr size_t kFuzzedValueBytesMax = 256 << 10;

absl::Status StoreFuzzedParts(backend::Keyspace& keyspace, const DumpContent& content,
                              size_t elements_max) {
  RdbInput input(content.bytes);
  ValueReader reader(input, content.dialect,
                     {.bytes_max = 500 * elements_max, .elements_max = elements_max});
  NOKV_CHECK(reader.Begin(input.Byte()));
  for (ValuePart part; !reader.is_done();) {
    reader.ReadPart(&part);
    NOKV_CHECK(input.ok());
    RETURN_IF_ERROR(StorePart(keyspace, {.key = "parts"}, part));
  }
  return absl::OkStatus();
}

void FuzzDumpBytes(uint8_t choice, std::string_view content) {
  std::string dump(content);
  PutFixed<uint16_t>(dump, choice % 2 == 0 ? kRedisRdbVersionMax : kValkeyRdbVersion);
  PutFixed(dump, Crc64(dump));
  LoadLibraryDump(dump).IgnoreError();
  const DumpReader reader(dump, kFuzzedValueBytesMax);
  NOKV_CHECK(reader.error() != DumpError::kChecksum);
  if (reader.error()) return;

  ManualClock clock;
  FakeKeyspace keyspace(clock);
  const absl::Status whole = StorePart(keyspace, {.key = "whole"}, reader.value());
  const absl::Status parts = StoreFuzzedParts(keyspace, *ContentOfDump(dump), 1 + choice / 2);
  NOKV_CHECK(parts == whole);
  if (!whole.ok()) {
    NOKV_CHECK(IsContradiction(whole) && keyspace.Find(0, "whole").value() == nullptr);
    return;
  }
  NOKV_CHECK(!keyspace.HasLostRecords() && !keyspace.is_beyond_limits());
  const std::vector<std::string> elements = ElementsAt(keyspace, 0, "whole").value();
  NOKV_CHECK(ElementsAt(keyspace, 0, "parts").value() == elements);
}

}  // namespace
}  // namespace nokv::command

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  nokv::command::FuzzDumpBytes(data[0], {reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
