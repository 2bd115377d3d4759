#include "gateway/backend/object_encoding.h"

#include "engine/base/codec.h"

namespace nokv::backend {
namespace {

constexpr unsigned kPlainFormat = 1;
constexpr unsigned kCollectionFormat = 2;
constexpr unsigned kChunksFormat = 3;
constexpr unsigned kFieldsFormat = 4;
constexpr unsigned kHasExpiry = 1;
constexpr unsigned kHasCollection = 2;
constexpr unsigned kHasChunks = 4;
constexpr unsigned kAllFieldsExpire = 8;

bool ReadCollection(Decoder& decoder, Collection* collection) {
  return decoder.Fixed(&collection->id) && decoder.Fixed(&collection->part) &&
         decoder.Fixed(&collection->slot) && decoder.Fixed(&collection->database) &&
         collection->id != 0;
}

bool ReadExpiringFields(Decoder& decoder, ExpiringFields* fields) {
  return decoder.Varint(&fields->count) && decoder.Varint(&fields->first_ms) &&
         decoder.Varint(&fields->last_ms) && decoder.Varint(&fields->key_expiry_ms) &&
         fields->count != 0;
}

}  // namespace

void EncodeObject(const Object& object, std::string* out) {
  const Collection& collection = object.collection;
  unsigned format = kPlainFormat;
  if (collection) format = object.has_chunks ? kChunksFormat : kCollectionFormat;
  unsigned flags = (object.expiry_ms != 0 ? kHasExpiry : 0) | (collection ? kHasCollection : 0);
  const ExpiringFields& fields = object.fields;
  if (fields) {
    format = kFieldsFormat;
    flags |= (object.has_chunks ? kHasChunks : 0) | (fields.are_all ? kAllFieldsExpire : 0);
  }
  out->clear();
  out->push_back(static_cast<char>(format << 4 | static_cast<unsigned>(object.type)));
  out->push_back(static_cast<char>(flags));
  if (object.expiry_ms != 0) PutFixed<uint64_t>(*out, object.expiry_ms);
  if (collection) {
    PutFixed<uint64_t>(*out, collection.id);
    PutFixed<uint32_t>(*out, collection.part);
    PutFixed<uint16_t>(*out, collection.slot);
    PutFixed<uint8_t>(*out, collection.database);
  }
  if (fields) {
    for (const uint64_t number :
         {fields.count, fields.first_ms, fields.last_ms, fields.key_expiry_ms}) {
      PutVarint(*out, number);
    }
  }
  out->append(object.payload);
}

std::string_view TypeName(ObjectType type) {
  switch (type) {
    case ObjectType::kString:
      return "string";
    case ObjectType::kList:
      return "list";
    case ObjectType::kSet:
      return "set";
    case ObjectType::kSortedSet:
      return "zset";
    case ObjectType::kHash:
      return "hash";
    case ObjectType::kStream:
      return "stream";
  }
  return "none";
}

ObjectType TypeOf(std::string_view encoded) {
  const unsigned type = encoded.empty() ? 0 : static_cast<unsigned char>(encoded[0]) & 15u;
  const bool is_known = type >= static_cast<unsigned>(ObjectType::kString) &&
                        type <= static_cast<unsigned>(ObjectType::kStream);
  return is_known ? static_cast<ObjectType>(type) : ObjectType::kString;
}

absl::Status DecodeObject(std::string_view encoded, Object* object) {
  Decoder decoder(encoded);
  uint8_t head = 0;
  uint8_t flags = 0;
  *object = {};
  bool is_valid = decoder.Fixed(&head) && decoder.Fixed(&flags);
  const unsigned format = head >> 4;
  if (is_valid && format > kFieldsFormat) {
    return UnimplementedError(
        "a Redis value of {} bytes has format {}, but this program supports only {}",
        encoded.size(), format, kFieldsFormat);
  }
  const unsigned type = head & 15u;
  const bool has_collection = (flags & kHasCollection) != 0;
  if ((flags & kHasExpiry) != 0) is_valid = is_valid && decoder.Fixed(&object->expiry_ms);
  if (has_collection) is_valid = is_valid && ReadCollection(decoder, &object->collection);
  unsigned known_flags = kHasExpiry | kHasCollection;
  if (format == kFieldsFormat) {
    known_flags |= kHasChunks | kAllFieldsExpire;
    object->fields.are_all = (flags & kAllFieldsExpire) != 0;
    is_valid = is_valid && type == static_cast<unsigned>(ObjectType::kHash) &&
               ReadExpiringFields(decoder, &object->fields);
  } else {
    is_valid = is_valid && has_collection == (format >= kCollectionFormat) && format != 0;
  }
  if (!is_valid || (flags & ~known_flags) != 0 ||
      type < static_cast<unsigned>(ObjectType::kString) ||
      type > static_cast<unsigned>(ObjectType::kStream)) {
    return DataLossError("a stored value of {} bytes is not a Redis value: head {:#x}, flags {:#x}",
                         encoded.size(), head, flags);
  }
  object->type = static_cast<ObjectType>(type);
  object->has_chunks = format == kChunksFormat || (flags & kHasChunks) != 0;
  return decoder.Bytes(decoder.remaining(), &object->payload)
             ? absl::OkStatus()
             : InternalError("a Redis value has no payload");
}

}  // namespace nokv::backend
