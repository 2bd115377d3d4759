#include "gateway/rdb/function_dump.h"

#include "engine/base/codec.h"
#include "gateway/rdb/dump_format.h"

#include <optional>
#include <utility>

namespace nokv::command {
namespace {

constexpr uint8_t kLibrary = 0xf5;
constexpr uint8_t kOldLibrary = 0xf6;

std::optional<std::string> ReadOldLibrary(Decoder& decoder) {
  const std::optional<std::string> name = ReadDumpString(decoder);
  const std::optional<std::string> engine = name ? ReadDumpString(decoder) : std::nullopt;
  const std::optional<uint64_t> descriptions = engine ? ReadDumpLength(decoder) : std::nullopt;
  if (!descriptions || (*descriptions != 0 && !ReadDumpString(decoder))) return std::nullopt;
  const std::optional<std::string> code = ReadDumpString(decoder);
  if (!code) return std::nullopt;
  return fmt::format("#!{} name={}\n{}", *engine, *name, *code);
}

}  // namespace

std::string DumpLibraries(const std::vector<std::string_view>& sources) {
  DumpWriter writer;
  for (const std::string_view source : sources) {
    writer.AddByte(kLibrary);
    writer.AddString(source);
  }
  return std::move(writer).Finish();
}

absl::StatusOr<std::vector<std::string>> LoadLibraryDump(std::string_view dump) {
  const std::optional<std::string_view> content = ContentOfDump(dump);
  if (!content) return InvalidArgumentError("DUMP payload version or checksum are wrong");
  std::vector<std::string> sources;
  Decoder decoder(*content);
  while (!decoder.done()) {
    uint8_t kind = 0;
    if (!decoder.Fixed(&kind) || (kind != kLibrary && kind != kOldLibrary)) {
      return InvalidArgumentError("given type is not a function");
    }
    std::optional<std::string> source =
        kind == kLibrary ? ReadDumpString(decoder) : ReadOldLibrary(decoder);
    if (!source) return InvalidArgumentError("Failed loading library payload");
    sources.push_back(*std::move(source));
  }
  return sources;
}

}  // namespace nokv::command
