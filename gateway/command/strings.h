// Finds, stores and replies with strings, whole or in chunks (gateway/types/string_value.h).
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/objects.h"
#include "gateway/text/words.h"
#include "gateway/types/string_value.h"

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace nokv::command {

// Replies with WRONGTYPE if the key has another type.
absl::StatusOr<FoundObject> FindString(Call& call, std::string_view key);

// `object` is the string at the key, or null if the key is absent.
inline types::String OpenString(Call& call, std::string_view key, const backend::Object* object) {
  return {call.keyspace, call.database, key, object};
}

// Returns all bytes of the string, or none if `object` is null. They are a view of its payload or
// of `buffer`. ResourceExhausted above MemoryLimits::read_string_bytes_max.
absl::StatusOr<std::string_view> ReadString(Call& call, const backend::Object* object,
                                            std::string* buffer);

// Returns the text in which to look for a number. It is empty for a string in chunks, because such
// a string is too long to be a number.
inline std::string_view NumberText(const backend::Object& object) {
  return object.collection ? std::string_view() : object.payload;
}

// Replies with these bytes of the string. Has the same limit as ReadString().
absl::Status AnswerStringRange(Call& call, const backend::Object* object, types::ByteRange range);

inline absl::Status AnswerString(Call& call, const backend::Object& object) {
  if (object.collection) return AnswerStringRange(call, &object, {});
  call.reply.Bulk(object.payload);
  return absl::OkStatus();
}

// Stores the object's payload as a string of any size.
inline absl::Status PutString(Call& call, std::string_view key, const backend::Object& whole) {
  return types::String::Put(call.keyspace, call.database, key, whole);
}

// Stores `text` with the expiry of `old`, which is null for a new key. Frees the old text if it was
// computed in the same batch.
absl::Status ReplaceString(Call& call, std::string_view key, const backend::Object* old,
                           std::string text);

// Overwrites the parts and stores the string.
absl::Status ChangeString(types::String& text, std::span<const types::StringPart> parts);

// Replies with an error and returns false if a string of `size` + `added` bytes would be too long.
bool CheckStringSize(Call& call, size_t size, size_t added);

// Replies with an error and returns false if a string or an element of this size needs chunks, but
// the keyspace allows none.
bool CheckFitsKeyspace(Call& call, size_t size);

}  // namespace nokv::command
