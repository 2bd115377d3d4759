// The files of a cluster's backups. A list names pages, a page names parts, and a part has rows.
//
// file := magic(8) version(4) size(4) body crc(4)
//         size: of the body; crc: crc32c of all bytes before it. Later versions keep this frame.
//
// List, with the magic "NoKVlist":
// body := created_ms cluster_id timestamp part_bytes sized_for_bytes files stored_bytes ref*
//
// Part or page, with the magic "NoKVpart":
// body := hash(32) zstd(content)         hash: SHA-256 of the content (see NextHash); names the
// file content of a part := row+ content of a page := ref+
//
// Deletion, with the magic "NoKVgone":
// body := name(32)*
//
// row := key value expiry_ms             keys ascend
// ref := first_key hash(32) content_bytes rows data_bytes      first keys ascend
//
// Numbers with a width in bytes are little-endian, and the others are varints. Keys and values
// have their length in front.
//
// The functions that decode return DataLoss for damage and Unimplemented for a newer version. Their
// messages are meant to follow the name of the file.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"
#include "ops/backup/objects/object_store.h"
#include "ops/backup/rows/row.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

// Leaves room for the largest key and value that a store accepts.
inline constexpr size_t kContentBytesMax = 65 << 20;
inline constexpr size_t kPartFileBytesMax = 66 << 20;
inline constexpr size_t kListFileBytesMax = 256 << 20;

ContentHash HashOfContent(std::string_view content);

// While a deletion in a bucket claims the hash of a content, a backup uses the hash of that hash.
ContentHash NextHash(const ContentHash& hash);
inline constexpr int kNextHashesMax = 1000;

std::string HashText(const ContentHash& hash);  // 64 hex digits.

// Refers to a part, or to a page with all of its parts.
struct PartRef {
  std::string first_key = {};
  ContentHash hash = {};
  uint64_t content_bytes = 0;  // The size of this file without compression.
  uint64_t rows = 0;
  uint64_t data_bytes = 0;  // The size of the keys and values.

  friend bool operator==(const PartRef&, const PartRef&) = default;
};

struct ArchiveList {
  uint64_t created_ms = 0;
  uint64_t cluster_id = 0;
  uint64_t timestamp = 0;
  uint64_t part_bytes = 0;       // The average size at which the rows were divided.
  uint64_t sized_for_bytes = 0;  // The size of the data when `part_bytes` was chosen.
  uint64_t files = 0;            // Pages and parts.
  uint64_t stored_bytes = 0;     // The size of these files.
  std::vector<PartRef> pages = {};

  friend bool operator==(const ArchiveList&, const ArchiveList&) = default;
};

enum class ArchiveFileKind { kList, kPart, kDeletion };

std::string FrameFile(ArchiveFileKind kind, std::string_view body);

std::string EncodeList(const ArchiveList& list);
absl::StatusOr<ArchiveList> DecodeList(std::string_view file);

absl::StatusOr<std::string> EncodePartFile(const ContentHash& hash, std::string_view content);

// Returns the content of a part or a page.
absl::StatusOr<std::string> DecodePartFile(std::string_view file, const PartRef& ref);

std::string EncodeDeletion(std::span<const ContentHash> names);
absl::Status DecodeDeletion(std::string_view file,
                            absl::FunctionRef<void(const ContentHash&)> visit);

void AppendRow(std::string& content, const Row& row);

// Visits the rows of a part. Returns false if the visitor has ended the scan. Only the visitor's
// errors and DataLoss are possible.
absl::StatusOr<bool> DecodeRows(std::string_view content, RowVisitor visit);

void AppendRef(std::string& content, const PartRef& ref);
absl::StatusOr<std::vector<PartRef>> DecodeRefs(std::string_view content);

}  // namespace nokv::backup
