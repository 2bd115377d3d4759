// A Redis string. It has two storage formats:
//
//   whole:     the payload is its bytes
//   in chunks: a header, and records of 4 or 16 KiB (gateway/backend/string_chunks.h)
//
// One value is fastest for SET and GET, so they split a string only above kWholeStringBytesMax. A
// command that changes a part would write the whole string, so it splits above 16 KiB. A string
// stays in chunks until it is replaced. No string is split while the keyspace allows no chunks.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/backend/string_chunks.h"

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

using backend::StringPart;

inline constexpr size_t kWholeStringBytesMax = 512 << 10;

// The bytes in [start, end).
struct ByteRange {
  uint64_t start = 0;
  uint64_t end = UINT64_MAX;
};

class String {
 public:
  // `object` is the string at the key, or null if the key is absent.
  String(backend::Keyspace& keyspace, int database, std::string_view key,
         const backend::Object* object);

  // Stores the object's payload as the string at the key, in the format that suits its size. The
  // rules of Keyspace::Put() apply.
  static absl::Status Put(backend::Keyspace& keyspace, int database, std::string_view key,
                          const backend::Object& whole) {
    if (whole.payload.size() <= kWholeStringBytesMax) return keyspace.Put(database, key, whole);
    return String(keyspace, database, key, &whole).StoreLarge();
  }

  uint64_t size() const { return object_.collection ? header_.size : object_.payload.size(); }

  // Returns those bytes of the range that the string has. They are a view of the object's payload
  // or of `buffer`.
  absl::StatusOr<std::string_view> Read(ByteRange range, std::string* buffer) const;

  // Reads several short ranges together. Bytes after the end of the string are zeros.
  absl::StatusOr<std::vector<std::string>> ReadPadded(std::span<const ByteRange> ranges) const;

  // Visits parts of the range in order, until `visit` returns false. All other bytes of the range
  // are zeros. The bytes are valid only during the call.
  using Visitor = absl::FunctionRef<bool(const StringPart& part)>;
  absl::Status VisitStored(ByteRange range, Visitor visit) const;

  // Overwrites the parts, which must not overlap, and extends the string with zeros where they need
  // it. Copies their bytes. The changes take effect with Store().
  absl::Status Write(std::span<const StringPart> parts);

  absl::Status Store();

 private:
  // Chunks by their indexes. Each may lack zeros at its end.
  using Chunks = std::map<uint64_t, std::string>;

  enum class Bytes { kLasting, kTemporary };  // Lasting bytes are valid until the batch ends.

  bool MaySplit() const;
  absl::Status StoreLarge();
  absl::Status Split(Bytes payload, uint64_t added_bytes);
  absl::Status LoadChunks(Chunks* chunks) const;
  absl::Status WriteChunks(std::span<const StringPart> parts);
  void PutChunk(uint64_t index, std::string_view chunk, Bytes bytes);

  backend::Keyspace& keyspace_;
  const int database_;
  const std::string_view key_;
  backend::Object object_;
  backend::StringHeader header_;  // Used only if the string is in chunks.
};

}  // namespace nokv::types
