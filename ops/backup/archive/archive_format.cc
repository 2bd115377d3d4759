#include "ops/backup/archive/archive_format.h"

#include "engine/base/codec.h"
#include "engine/base/crc32c.h"

#include <zstd.h>

#include <algorithm>
#include <openssl/sha.h>
#include <optional>
#include <utility>

namespace nokv::backup {
namespace {

constexpr uint32_t kArchiveVersion = 1;
constexpr size_t kMagicBytes = 8;
constexpr size_t kFrameHeadBytes = kMagicBytes + 4 + 4;
constexpr size_t kFrameBytes = kFrameHeadBytes + 4;
constexpr int kZstdLevel = 1;

std::string_view MagicOf(ArchiveFileKind kind) {
  if (kind == ArchiveFileKind::kDeletion) return "NoKVgone";
  return kind == ArchiveFileKind::kList ? "NoKVlist" : "NoKVpart";
}

std::string_view BytesOf(const ContentHash& hash) { return {hash.data(), hash.size()}; }

absl::StatusOr<std::string_view> BodyOf(ArchiveFileKind kind, std::string_view file) {
  if (!MagicOf(kind).starts_with(file.substr(0, kMagicBytes))) {
    return DataLossError("was changed: it doesn't begin with \"{}\"", MagicOf(kind));
  }
  if (file.size() < kFrameBytes) {
    return DataLossError("is truncated: it has only {} bytes", file.size());
  }
  const auto version = LoadFixed<uint32_t>(file.data() + kMagicBytes);
  const uint64_t size = kFrameBytes + LoadFixed<uint32_t>(file.data() + kMagicBytes + 4);
  if (file.size() != size) {
    return DataLossError("{}: it has {} bytes, but should have {}",
                         file.size() < size ? "is truncated" : "was changed", file.size(), size);
  }
  const std::string_view checked = file.substr(0, file.size() - 4);
  if (Crc32c(checked) != LoadFixed<uint32_t>(file.data() + checked.size())) {
    return DataLossError("was changed: its checksum is wrong{}",
                         version > kArchiveVersion ? ", and it claims a newer format" : "");
  }
  if (version != kArchiveVersion) {
    return UnimplementedError("has the newer format {}, but this version of NoKV reads format {}",
                              version, kArchiveVersion);
  }
  return checked.substr(kFrameHeadBytes);
}

absl::StatusOr<std::string_view> CompressedIn(std::string_view file, const ContentHash& hash) {
  ASSIGN_OR_RETURN(const std::string_view body, BodyOf(ArchiveFileKind::kPart, file));
  if (!body.starts_with(BytesOf(hash))) {
    return DataLossError("was changed: it has the content of another part");
  }
  return body.substr(hash.size());
}

}  // namespace

ContentHash HashOfContent(std::string_view content) {
  static_assert(sizeof(ContentHash) == SHA256_DIGEST_LENGTH);
  ContentHash hash;
  SHA256(reinterpret_cast<const unsigned char*>(content.data()), content.size(),
         reinterpret_cast<unsigned char*>(hash.data()));
  return hash;
}

ContentHash NextHash(const ContentHash& hash) { return HashOfContent(BytesOf(hash)); }

std::string HashText(const ContentHash& hash) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const char byte : hash) {
    text += kDigits[static_cast<unsigned char>(byte) >> 4];
    text += kDigits[static_cast<unsigned char>(byte) & 15];
  }
  return text;
}

std::string FrameFile(ArchiveFileKind kind, std::string_view body) {
  std::string file;
  file.reserve(kFrameBytes + body.size());
  file += MagicOf(kind);
  PutFixed(file, kArchiveVersion);
  PutFixed(file, static_cast<uint32_t>(body.size()));
  file += body;
  PutFixed(file, Crc32c(file));
  return file;
}

std::string EncodeList(const ArchiveList& list) {
  std::string body;
  for (const uint64_t number : {list.created_ms, list.cluster_id, list.timestamp, list.part_bytes,
                                list.sized_for_bytes, list.files, list.stored_bytes}) {
    PutVarint(body, number);
  }
  for (const PartRef& page : list.pages) AppendRef(body, page);
  return FrameFile(ArchiveFileKind::kList, body);
}

absl::StatusOr<ArchiveList> DecodeList(std::string_view file) {
  ASSIGN_OR_RETURN(const std::string_view body, BodyOf(ArchiveFileKind::kList, file));
  ArchiveList list;
  Decoder decoder(body);
  for (uint64_t* number : {&list.created_ms, &list.cluster_id, &list.timestamp, &list.part_bytes,
                           &list.sized_for_bytes, &list.files, &list.stored_bytes}) {
    if (!decoder.Varint(number)) return DataLossError("has a malformed header");
  }
  ASSIGN_OR_RETURN(list.pages, DecodeRefs(body.substr(body.size() - decoder.remaining())));
  return list;
}

absl::StatusOr<std::string> EncodePartFile(const ContentHash& hash, std::string_view content) {
  std::string body(BytesOf(hash));
  body.resize(hash.size() + ZSTD_compressBound(content.size()));
  const size_t size = ZSTD_compress(body.data() + hash.size(), body.size() - hash.size(),
                                    content.data(), content.size(), kZstdLevel);
  if (ZSTD_isError(size) != 0) return InternalError("compression: {}", ZSTD_getErrorName(size));
  body.resize(hash.size() + size);
  return FrameFile(ArchiveFileKind::kPart, body);
}

absl::StatusOr<std::string> DecodePartFile(std::string_view file, const PartRef& ref) {
  ASSIGN_OR_RETURN(const std::string_view compressed, CompressedIn(file, ref.hash));
  if (ref.content_bytes > kContentBytesMax ||
      ZSTD_getFrameContentSize(compressed.data(), compressed.size()) != ref.content_bytes) {
    return DataLossError("was changed: its content doesn't have {} bytes", ref.content_bytes);
  }
  std::string content(ref.content_bytes, '\0');
  const size_t size =
      ZSTD_decompress(content.data(), content.size(), compressed.data(), compressed.size());
  if (size != content.size()) return DataLossError("was changed: it can't be decompressed");
  ContentHash hash = HashOfContent(content);
  for (int i = 0; i < kNextHashesMax && hash != ref.hash; ++i) hash = NextHash(hash);
  if (hash != ref.hash) {
    return DataLossError("was changed: its content doesn't match its name");
  }
  return content;
}

std::string EncodeDeletion(std::span<const ContentHash> names) {
  return FrameFile(ArchiveFileKind::kDeletion,
                   {reinterpret_cast<const char*>(names.data()), names.size_bytes()});
}

absl::Status DecodeDeletion(std::string_view file,
                            absl::FunctionRef<void(const ContentHash&)> visit) {
  ASSIGN_OR_RETURN(std::string_view body, BodyOf(ArchiveFileKind::kDeletion, file));
  if (body.size() % sizeof(ContentHash) != 0) return DataLossError("has a malformed name");
  for (ContentHash name; !body.empty(); visit(name)) {
    body.remove_prefix(body.copy(name.data(), name.size()));
  }
  return absl::OkStatus();
}

void AppendRow(std::string& content, const Row& row) {
  PutLengthPrefixed(content, row.key);
  PutLengthPrefixed(content, row.value);
  PutVarint(content, row.expiry_ms);
}

absl::StatusOr<bool> DecodeRows(std::string_view content, RowVisitor visit) {
  std::optional<std::string_view> previous;
  for (Decoder decoder(content); !decoder.done();) {
    const size_t offset = content.size() - decoder.remaining();
    Row row;
    if (!decoder.LengthPrefixed(&row.key) || !decoder.LengthPrefixed(&row.value) ||
        !decoder.Varint(&row.expiry_ms) || (previous.has_value() && row.key <= *previous)) {
      return DataLossError("has a malformed row at offset {}", offset);
    }
    previous = row.key;
    ASSIGN_OR_RETURN(const bool goes_on, visit(row));
    if (!goes_on) return false;
  }
  return true;
}

void AppendRef(std::string& content, const PartRef& ref) {
  PutLengthPrefixed(content, ref.first_key);
  content += BytesOf(ref.hash);
  PutVarint(content, ref.content_bytes);
  PutVarint(content, ref.rows);
  PutVarint(content, ref.data_bytes);
}

absl::StatusOr<std::vector<PartRef>> DecodeRefs(std::string_view content) {
  std::vector<PartRef> refs;
  for (Decoder decoder(content); !decoder.done();) {
    PartRef ref;
    std::string_view key;
    std::string_view hash;
    if (!decoder.LengthPrefixed(&key) || !decoder.Bytes(ref.hash.size(), &hash) ||
        !decoder.Varint(&ref.content_bytes) || !decoder.Varint(&ref.rows) ||
        !decoder.Varint(&ref.data_bytes) || ref.content_bytes > kContentBytesMax ||
        (!refs.empty() && key <= refs.back().first_key)) {
      return DataLossError("has a malformed entry, number {}", refs.size() + 1);
    }
    ref.first_key = key;
    std::copy(hash.begin(), hash.end(), ref.hash.begin());
    refs.push_back(std::move(ref));
  }
  return refs;
}

}  // namespace nokv::backup
