// Feeds bytes to readers, and shows stored values, for tests and fuzzers.
//
// Thread-safety: none.
#pragma once

#include "gateway/rdb/byte_source.h"
#include "gateway/rdb/rdb_reader.h"
#include "gateway/rdb/stream_dump.h"
#include "gateway/types/hash.h"
#include "gateway/types/list.h"
#include "gateway/types/set.h"
#include "gateway/types/sorted_set.h"
#include "gateway/types/string_value.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

// Frees each chunk at the next call, so that a sanitizer notices a view that lives too long.
class ChunkedBytes final : public ByteSource {
 public:
  ChunkedBytes(std::string_view bytes, size_t chunk_bytes)
      : rest_(bytes), chunk_bytes_(chunk_bytes) {}

  absl::StatusOr<std::string_view> Read() override {
    const std::string_view next = rest_.substr(0, chunk_bytes_);
    rest_.remove_prefix(next.size());
    has_reported_end_ = next.empty();
    chunk_ = std::vector<char>(next.begin(), next.end());
    return std::string_view(chunk_.data(), chunk_.size());
  }

  bool has_reported_end() const { return has_reported_end_; }

 private:
  std::string_view rest_;
  const size_t chunk_bytes_;
  std::vector<char> chunk_;
  bool has_reported_end_ = false;
};

// Returns the elements of a value in a fixed order. A stream has its dump as the only element.
inline absl::StatusOr<std::vector<std::string>> ElementsAt(backend::Keyspace& keyspace,
                                                           int database, std::string_view key) {
  ASSIGN_OR_RETURN(const backend::Object* object, keyspace.Find(database, key));
  std::vector<std::string> found;
  if (object == nullptr) return found;
  const auto add = [&](std::string_view name, std::string_view value = {}) {
    found.push_back(fmt::format("{}={}", name, value));
    return true;
  };
  switch (object->type) {
    case backend::ObjectType::kString: {
      std::string buffer;
      ASSIGN_OR_RETURN(const std::string_view text,
                       types::String(keyspace, database, key, object).Read({}, &buffer));
      return std::vector{std::string(text)};
    }
    case backend::ObjectType::kList: {
      ASSIGN_OR_RETURN(const types::List list, types::List::Open(keyspace, database, key, object));
      RETURN_IF_ERROR(list.Visit({}, [&](uint64_t, std::string_view text) { return add(text); }));
      return found;
    }
    case backend::ObjectType::kSortedSet: {
      ASSIGN_OR_RETURN(const std::vector<types::Scored> elements,
                       types::SortedSet(keyspace, database, key, object).Select({}));
      for (const types::Scored& element : elements) {
        add(element.member, fmt::to_string(element.score));
      }
      return found;
    }
    case backend::ObjectType::kStream: {
      ASSIGN_OR_RETURN(types::Stream stream, types::Stream::Open(keyspace, database, key, object));
      ASSIGN_OR_RETURN(found.emplace_back(), DumpStream(stream));
      return found;
    }
    case backend::ObjectType::kSet:
      RETURN_IF_ERROR(types::Set(keyspace, database, key, object).VisitAll(add));
      break;
    case backend::ObjectType::kHash:
      RETURN_IF_ERROR(types::Hash(keyspace, database, key, object).VisitAll(add));
      break;
  }
  std::sort(found.begin(), found.end());
  return found;
}

// Stores the keys of an RDB file. Returns a line for each library and each unsupported item.
// ResourceExhausted if the words of the values have more than `bytes_max`.
inline absl::StatusOr<std::vector<std::string>> StoreFile(ByteSource& source,
                                                          backend::Keyspace& keyspace,
                                                          size_t bytes_max = SIZE_MAX) {
  ASSIGN_OR_RETURN(const std::unique_ptr<RdbReader> reader, RdbReader::Open(source));
  std::vector<std::string> lines;
  size_t bytes = 0;
  for (RdbItem item;;) {
    RETURN_IF_ERROR(reader->Next(&item));
    if (item.kind == RdbItem::Kind::kEnd) return lines;
    if (item.kind == RdbItem::Kind::kLibrary) lines.emplace_back(item.text);
    if (item.kind == RdbItem::Kind::kUnsupported) {
      lines.push_back(fmt::format("{}{}: {}", item.has_key ? item.key : "no key",
                                  item.is_key_kept ? " (kept)" : "", item.text));
    }
    if (item.kind != RdbItem::Kind::kKey || item.database >= backend::kDatabases) continue;
    const PartTarget target{.database = static_cast<int>(item.database),
                            .key = keyspace.Keep(item.key.substr(0, 1000)),
                            .expiry_ms = item.expiry_ms};
    for (ValuePart part{.is_last = false}; !part.is_last;) {
      RETURN_IF_ERROR(reader->ReadPart(&part));
      for (const std::string_view word : part.words) bytes += sizeof(word) + word.size();
      if (bytes > bytes_max) return ResourceExhaustedError("the values are too large");
      RETURN_IF_ERROR(StorePart(keyspace, target, part));
    }
  }
}

}  // namespace nokv::command
