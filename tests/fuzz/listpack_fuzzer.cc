// Fuzzes the reader of listpacks, ziplists, intsets and zipmaps. The first byte chooses the form,
// and whether the size in the header is corrected. The elements must survive a new listpack.
#include "engine/base/check.h"
#include "gateway/rdb/listpack.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::command {
namespace {

std::optional<std::vector<std::string>> ReadFuzzedList(CompactForm form, std::string_view bytes) {
  std::vector<std::string> texts;
  for (CompactReader reader(form, bytes); !reader.is_done();) {
    CompactElement element;
    if (!reader.Next(&element)) return std::nullopt;
    texts.push_back(element.integer ? std::to_string(*element.integer) : std::string(element.text));
    NOKV_CHECK(texts.size() <= bytes.size());
  }
  return texts;
}

void FuzzListBytes(uint8_t choice, std::vector<char> bytes) {
  const auto form = static_cast<CompactForm>(choice % 4);
  if ((choice & 4) != 0 && bytes.size() >= sizeof(uint32_t)) {
    StoreFixed(bytes.data(), static_cast<uint32_t>(bytes.size()));
  }
  const std::optional<std::vector<std::string>> texts =
      ReadFuzzedList(form, {bytes.data(), bytes.size()});
  if (!texts) return;
  ListpackWriter writer;
  for (const std::string& text : *texts) writer.Add(text);
  NOKV_CHECK(ReadFuzzedList(CompactForm::kListpack, std::move(writer).Finish()) == texts);
}

}  // namespace
}  // namespace nokv::command

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > 0) nokv::command::FuzzListBytes(data[0], std::vector<char>(data + 1, data + size));
  return 0;
}
