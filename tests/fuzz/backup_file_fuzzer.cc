// Fuzzes the readers of backup files, of clusters and of embedded databases.
//
// The first byte chooses what the others are. Most choices wrap them in a valid frame with right
// checksums and hashes, because the fuzzer would otherwise never get past these.
#include "engine/base/check.h"
#include "engine/base/crc32c.h"
#include "engine/db/files/backup_list.h"
#include "engine/vfs/mem_file_system.h"
#include "ops/backup/archive/archive_format.h"
#include "ops/backup/archive/archived_rows.h"
#include "ops/backup/objects/directory_store.h"

#include <zstd.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {
namespace {

void FuzzClusterList(std::string_view file) {
  const absl::StatusOr<ArchiveList> list = DecodeList(file);
  if (list.ok()) NOKV_CHECK(DecodeList(EncodeList(*list)).value() == *list);
}

void FuzzEmbeddedList(std::string_view text) {
  const absl::StatusOr<BackupList> list = BackupList::Decode(text);
  if (!list.ok()) return;
  NOKV_CHECK(BackupList::Decode(list->Encode()).value() == *list);
  for (const BackupFile& file : list->files) NOKV_CHECK(file.name.find('/') == std::string::npos);
}

void FuzzCompressedBytes(std::string_view compressed) {
  PartRef ref{.content_bytes = ZSTD_getFrameContentSize(compressed.data(), compressed.size())};
  // Large sizes that are allowed only cost time.
  if (ref.content_bytes <= kContentBytesMax) ref.content_bytes %= 1 << 20;
  const std::string body = std::string(ref.hash.size(), '\0').append(compressed);
  NOKV_CHECK(!DecodePartFile(FrameFile(ArchiveFileKind::kPart, body), ref).ok());
}

PartRef StoreFuzzed(PartWriter& writer, std::string_view content) {
  const PartRef ref{.hash = HashOfContent(content), .content_bytes = content.size()};
  NOKV_CHECK(writer.Store(ref.hash, content).ok());
  return ref;
}

// With any files, a scan and the spans are in order or fail.
void ReadFuzzed(const PartFiles& parts, std::vector<PartRef> pages) {
  ArchivedRows rows(parts, {.pages = std::move(pages)});
  HashSet checked;
  ManualExecutor executor;
  rows.Verify(checked, executor, NoProgress()).IgnoreError();
  const std::vector<Span> spans = rows.Spans().value_or(std::vector<Span>(1));
  for (size_t i = 1; i < spans.size(); ++i) NOKV_CHECK(spans[i - 1].start < spans[i].start);
  const KeyRange range{.start = spans[spans.size() / 2].start};
  std::optional<std::string> previous;
  const auto visit = [&](const Row& row) {
    NOKV_CHECK(row.key >= range.start && (!previous.has_value() || row.key > *previous));
    previous = row.key;
    return true;
  };
  rows.Scan(range, visit).IgnoreError();
}

// Byte FE separates the contents of parts. Each second one begins a page.
void FuzzPartContents(std::string_view input) {
  vfs::MemFileSystem files;
  const PartFiles parts(NewDirectoryStore(files, "/"));
  PartWriter writer(parts);
  NOKV_CHECK(writer.Begin().ok());
  std::vector<PartRef> pages;
  while (!input.empty() && pages.size() < 4) {
    std::string page;
    std::string first_key;
    for (int i = 0; i < 2 && !input.empty(); ++i) {
      const std::string_view content = input.substr(0, input.find('\xfe'));
      input.remove_prefix(std::min(input.size(), content.size() + 1));
      PartRef part = StoreFuzzed(writer, content);
      const auto count = [&](const Row& row) {
        if (part.rows++ == 0) part.first_key = row.key;
        part.data_bytes += row.key.size() + row.value.size();
        return true;
      };
      DecodeRows(content, count).IgnoreError();
      if (i == 0) first_key = part.first_key;
      AppendRef(page, part);
    }
    pages.push_back(StoreFuzzed(writer, page));
    pages.back().first_key = first_key;
  }
  const absl::StatusOr<ArchiveList> list = DecodeList(EncodeList({.pages = pages}));
  if (list.ok()) ReadFuzzed(parts, list->pages);
}

void FuzzPageContent(std::string_view content) {
  vfs::MemFileSystem files;
  const PartFiles parts(NewDirectoryStore(files, "/"));
  PartWriter writer(parts);
  NOKV_CHECK(writer.Begin().ok());
  ReadFuzzed(parts, {StoreFuzzed(writer, content)});
}

void FuzzBackupFile(uint8_t choice, std::string_view input) {
  switch (choice % 6) {
    case 0:
      FuzzClusterList(input);
      FuzzEmbeddedList(input);
      return DecodePartFile(input, {}).IgnoreError();
    case 1:
      return FuzzClusterList(FrameFile(ArchiveFileKind::kList, input));
    case 2: {
      const std::string text = std::string("nokv-backup 1\ncreated ").append(input);
      return FuzzEmbeddedList(text + fmt::format("end {:08x}\n", Crc32c(text)));
    }
    case 3:
      return FuzzCompressedBytes(input);
    case 4:
      return FuzzPartContents(input);
    default:
      return FuzzPageContent(input);
  }
}

}  // namespace
}  // namespace nokv::backup

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  nokv::backup::FuzzBackupFile(data[0], {reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
