#include "gateway/rdb/function_dump.h"

#include "gateway/rdb/dump_format.h"

#include <optional>
#include <utility>

namespace nokv::command {
namespace {

constexpr uint8_t kLibrary = 0xf5;
constexpr uint8_t kOldLibrary = 0xf6;

}  // namespace

std::string DumpLibraries(const std::vector<std::string_view>& sources) {
  DumpWriter writer;
  for (const std::string_view source : sources) {
    writer.AddByte(kLibrary);
    writer.AddString(source);
  }
  return std::move(writer).Finish();
}

std::string ReadLibrarySource(RdbInput& input, uint8_t opcode) {
  std::string source;
  if (opcode == kOldLibrary) {
    std::string name;
    input.ReadString(&name);
    input.ReadString(&source);
    source = fmt::format("#!{} name={}\n", source, name);
    if (input.Length() != 0) input.SkipString();
  }
  input.AppendString(&source);
  return source;
}

absl::StatusOr<std::vector<std::string>> LoadLibraryDump(std::string_view dump) {
  const std::optional<DumpContent> content = ContentOfDump(dump);
  if (!content) return InvalidArgumentError("DUMP payload version or checksum are wrong");
  std::vector<std::string> sources;
  for (RdbInput input(content->bytes); input.offset() < content->bytes.size();) {
    const uint8_t opcode = input.Byte();
    if (opcode != kLibrary && opcode != kOldLibrary) {
      return InvalidArgumentError("given type is not a function");
    }
    sources.push_back(ReadLibrarySource(input, opcode));
    if (!input.ok()) return InvalidArgumentError("Failed loading library payload");
  }
  return sources;
}

}  // namespace nokv::command
