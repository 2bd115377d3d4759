#include "gateway/rdb/rdb_writer.h"

#include "engine/base/codec.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/rdb/crc64.h"
#include "gateway/rdb/function_dump.h"
#include "gateway/rdb/value_writer.h"
#include "gateway/types/list.h"
#include "gateway/types/string_value.h"

#include <absl/strings/escaping.h>

#include <algorithm>
#include <optional>
#include <string>

namespace nokv::command {
namespace {

bool HasSlotOf(const RdbContent& content, std::string_view key) {
  if (!content.slots) return true;
  const int slot = backend::SlotOf(key);
  return content.slots->first <= slot && slot < content.slots->second;
}

class RdbWriter final : public ValueOutput {
 public:
  RdbWriter(backend::Snapshot& snapshot, RdbDialect dialect, RdbSink sink)
      : ValueOutput(kChunkBytes), snapshot_(snapshot), dialect_(dialect), sink_(sink) {}

  absl::Status Write(const RdbContent& content) {
    bool has_expiring_fields = false;
    if (content.has_keys) {
      ASSIGN_OR_RETURN(has_expiring_fields, snapshot_.HasExpiringFields());
    }
    AddBytes(RdbHeader(has_expiring_fields ? VersionForFieldExpiry(dialect_) : kRdbVersion));
    AddProperty("redis-ver", has_expiring_fields ? "7.4.0" : "7.0.15");
    AddProperty("redis-bits", "64");
    AddProperty("ctime", std::to_string(snapshot_.now_ms() / 1000));
    if (content.has_functions) RETURN_IF_ERROR(AddLibraries());
    if (content.has_keys) {
      RETURN_IF_ERROR(snapshot_.VisitObjects(
          [&](int database, std::string_view key, const backend::Object& object) {
            return HasSlotOf(content, key) ? AddKey(database, key, object) : absl::OkStatus();
          }));
    }
    AddOpcode(RdbOpcode::kEndOfFile);
    AddNumber(Crc64(bytes(), checksum_));
    return sink_(bytes());
  }

  void Begin(DumpType type) override {
    AddByte(static_cast<uint8_t>(type));
    AddString(key_);
  }

 private:
  static constexpr size_t kChunkBytes = 256 << 10;
  static constexpr uint64_t kElementsPerStep = 64 << 10;
  static constexpr size_t kShownKeyBytesMax = 100;

  absl::Status Drain() override {
    checksum_ = Crc64(bytes(), checksum_);
    RETURN_IF_ERROR(sink_(bytes()));
    Clear();
    return absl::OkStatus();
  }

  absl::Status AddLibraries() {
    ASSIGN_OR_RETURN(const backend::Object* stored,
                     snapshot_.Find(backend::kSystemDatabase, kFunctionsKey));
    if (stored == nullptr) return absl::OkStatus();
    const std::optional<DumpContent> libraries = ContentOfDump(stored->payload);
    if (!libraries) return DataLossError("the libraries of functions have a wrong checksum");
    AddBytes(libraries->bytes);
    return absl::OkStatus();
  }

  absl::Status AddKey(int database, std::string_view key, const backend::Object& object) {
    if (database != database_) {
      AddOpcode(RdbOpcode::kDatabase);
      AddLength(static_cast<uint64_t>(database));
    }
    database_ = database;
    key_ = key;
    AddKeyExpiry(object.key_expiry_ms());
    absl::Status added = AddValue(object);
    snapshot_.Forget();
    if (!absl::IsDataLoss(added)) return added;
    return DataLossError("key \"{}\" of database {}: {}",
                         absl::CHexEscape(AbslView(key.substr(0, kShownKeyBytesMax))), database,
                         StdView(added.message()));
  }

  absl::Status AddValue(const backend::Object& object) {
    switch (object.type) {
      case backend::ObjectType::kString:
        return object.collection ? AddPieces(object) : AddWhole(object.payload);
      case backend::ObjectType::kList:
        return AddList(object);
      case backend::ObjectType::kSet:
        return WriteSet(types::Set(snapshot_, database_, key_, &object), *this);
      case backend::ObjectType::kSortedSet:
        return WriteSortedSet(types::SortedSet(snapshot_, database_, key_, &object), *this);
      case backend::ObjectType::kHash:
        return WriteHash(types::Hash(snapshot_, database_, key_, &object), dialect_, *this);
      case backend::ObjectType::kStream: {
        ASSIGN_OR_RETURN(types::Stream stream,
                         types::Stream::Open(snapshot_, database_, key_, &object));
        return WriteStream(stream, *this);
      }
    }
    return DataLossError("the value has an unknown type");
  }

  absl::Status AddWhole(std::string_view text) {
    Begin(DumpType::kString);
    AddString(text);
    return EndElements(*this, {});
  }

  absl::Status AddPieces(const backend::Object& object) {
    const types::String text(snapshot_, database_, key_, &object);
    Begin(DumpType::kString);
    AddLength(text.size());
    uint64_t offset = 0;
    const auto add = [&](const types::StringPart& part) {
      static constexpr char kZeros[4096] = {};
      while (offset < part.offset && GoesOn()) {
        const size_t count = std::min<uint64_t>(part.offset - offset, sizeof(kZeros));
        AddBytes({kZeros, count});
        offset += count;
      }
      AddBytes(part.bytes);
      offset = part.end();
      return GoesOn();
    };
    RETURN_IF_ERROR(text.VisitStored({}, add));
    add({.offset = text.size()});
    return status();
  }

  // Reads in steps, because the snapshot keeps the pages of the list's directory.
  absl::Status AddList(const backend::Object& object) {
    ASSIGN_OR_RETURN(const types::List list,
                     types::List::Open(snapshot_, database_, key_, &object));
    Begin(DumpType::kList);
    AddLength(list.size());
    ElementCounts counts{.expected = list.size()};
    const auto add = [&](uint64_t, std::string_view element) {
      AddString(element);
      ++counts.written;
      return GoesOn();
    };
    for (uint64_t first = 0; first < list.size() && GoesOn(); first += kElementsPerStep) {
      RETURN_IF_ERROR(list.Visit({.first = first, .end = first + kElementsPerStep}, add));
      snapshot_.Forget();
    }
    return EndElements(*this, counts);
  }

  backend::Snapshot& snapshot_;
  const RdbDialect dialect_;
  const RdbSink sink_;
  uint64_t checksum_ = 0;  // Covers the bytes that the sink has got.
  int database_ = -1;
  std::string_view key_;
};

}  // namespace

absl::Status WriteRdb(backend::Snapshot& snapshot, const RdbContent& content, RdbSink sink) {
  return RdbWriter(snapshot, content.dialect, sink).Write(content);
}

}  // namespace nokv::command
