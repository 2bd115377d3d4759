#include "ops/backup/changes/segment.h"

#include "engine/base/codec.h"

#include <zstd.h>

#include <algorithm>

namespace nokv::backup {
namespace {

constexpr std::string_view kSegmentMagic = "NoKVsegm";
constexpr uint64_t kSegmentVersion = 1;
constexpr int kSegmentZstdLevel = 1;

bool TakeHash(Decoder& decoder, ContentHash* hash) {
  std::string_view bytes;
  if (!decoder.Bytes(hash->size(), &bytes)) return false;
  std::copy(bytes.begin(), bytes.end(), hash->begin());
  return true;
}

bool TakeHeader(Decoder& decoder, SegmentHeader& header) {
  for (uint64_t* number : {&header.number, &header.chain, &header.cluster_id, &header.after_ts,
                           &header.complete_ts, &header.newest_ts}) {
    if (!decoder.Varint(number)) return false;
  }
  std::string_view history_id;
  if (!decoder.LengthPrefixed(&history_id)) return false;
  header.history_id = history_id;
  return TakeHash(decoder, &header.previous_hash) && header.chain != 0 &&
         header.chain <= header.number &&
         std::max(header.after_ts, header.complete_ts) <= header.newest_ts;
}

bool TakeChange(Decoder& decoder, CommittedRow& change) {
  uint64_t kind = 0;
  if (!decoder.Varint(&change.commit_ts) || !decoder.LengthPrefixed(&change.row.key) ||
      !decoder.Varint(&kind) || kind > 1) {
    return false;
  }
  change.is_delete = kind == 0;
  return change.is_delete ||
         (decoder.LengthPrefixed(&change.row.value) && decoder.Varint(&change.row.expiry_ms));
}

}  // namespace

void AppendChange(std::string& changes, const CommittedRow& change) {
  PutVarint(changes, change.commit_ts);
  PutLengthPrefixed(changes, change.row.key);
  changes += change.is_delete ? '\0' : '\1';
  if (change.is_delete) return;
  PutLengthPrefixed(changes, change.row.value);
  PutVarint(changes, change.row.expiry_ms);
}

std::string FrameSegment(std::string_view body) {
  const ContentHash hash = HashOfContent(body);
  std::string file(kSegmentMagic);
  file.append(hash.data(), hash.size()).append(body);
  return file;
}

absl::StatusOr<std::string> EncodeSegment(const SegmentHeader& header, std::string_view changes) {
  if (changes.size() > kContentBytesMax) {
    return InternalError("segment {} would have {} bytes", header.number, changes.size());
  }
  std::string body;
  for (const uint64_t number : {kSegmentVersion, header.number, header.chain, header.cluster_id,
                                header.after_ts, header.complete_ts, header.newest_ts}) {
    PutVarint(body, number);
  }
  PutLengthPrefixed(body, header.history_id);
  body.append(header.previous_hash.data(), header.previous_hash.size());
  const size_t offset = body.size();
  body.resize(offset + ZSTD_compressBound(changes.size()));
  const size_t size = ZSTD_compress(body.data() + offset, body.size() - offset, changes.data(),
                                    changes.size(), kSegmentZstdLevel);
  if (ZSTD_isError(size) != 0) return InternalError("compression: {}", ZSTD_getErrorName(size));
  body.resize(offset + size);
  return FrameSegment(body);
}

absl::StatusOr<Segment> DecodeSegment(std::string_view file) {
  if (!file.starts_with(kSegmentMagic)) {
    return DataLossError("was changed: it doesn't begin with \"{}\"", kSegmentMagic);
  }
  Decoder decoder(file.substr(kSegmentMagic.size()));
  const auto rest = [&] { return file.substr(file.size() - decoder.remaining()); };
  Segment segment;
  if (!TakeHash(decoder, &segment.hash) || HashOfContent(rest()) != segment.hash) {
    return DataLossError("was changed or truncated: its checksum is wrong");
  }
  uint64_t version = 0;
  if (decoder.Varint(&version) && version > kSegmentVersion) {
    return UnimplementedError("has the newer format {}, but this version of NoKV reads format {}",
                              version, kSegmentVersion);
  }
  if (version != kSegmentVersion || !TakeHeader(decoder, segment.header)) {
    return DataLossError("has a malformed header");
  }
  segment.compressed = rest();
  return segment;
}

absl::Status DecodeChanges(const Segment& segment, ChangeVisitor visit) {
  const auto malformed = [&] {
    return DataLossError("segment {} has malformed changes", segment.header.number);
  };
  const std::string& compressed = segment.compressed;
  const uint64_t size = ZSTD_getFrameContentSize(compressed.data(), compressed.size());
  if (size > kContentBytesMax) return malformed();
  std::string changes(size, '\0');
  if (ZSTD_decompress(changes.data(), size, compressed.data(), compressed.size()) != size) {
    return malformed();
  }
  for (Decoder decoder(changes); !decoder.done();) {
    CommittedRow change;
    if (!TakeChange(decoder, change) || change.commit_ts > segment.header.newest_ts) {
      return malformed();
    }
    RETURN_IF_ERROR(visit(change));
  }
  return absl::OkStatus();
}

}  // namespace nokv::backup
