// Finds objects of one type, and limits the size of replies with many elements.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

#include <cstddef>
#include <string_view>

namespace nokv::command {

// Counts a lookup for INFO. `object` is null if the key is absent.
void CountLookup(Call& call, const backend::Object* object);

// Returns null if the key is absent. Counts the lookup if the command only reads.
absl::StatusOr<const backend::Object*> LookUp(Call& call, std::string_view key);

struct FoundObject {
  const backend::Object* object = nullptr;  // Null if the key is absent or has another type.
  bool has_other_type = false;              // The reply is already WRONGTYPE.
};

// Replies with WRONGTYPE if the key has another type.
absl::StatusOr<FoundObject> FindObject(Call& call, std::string_view key, backend::ObjectType type);

// Replies with an error and returns false if the name of a field or member needs chunks, but the
// keyspace allows none.
bool CheckMemberFits(Call& call, std::string_view member);

// Returns the largest size of a reply with many elements.
size_t ReplyBytesMax(const Call& call);

// Limits the size of a reply with many elements. The handler must stop when the limit is exceeded,
// and return status().
class ReplyLimit {
 public:
  explicit ReplyLimit(const Call& call);

  bool is_exceeded() const { return call_.reply.output_bytes() - start_ > bytes_max_; }

  // Returns ResourceExhausted if the limit is exceeded.
  absl::Status status() const;

  // Returns ResourceExhausted if so many strings exceed the limit, even if they are empty.
  absl::Status CheckCount(uint64_t strings) const;

 private:
  absl::Status Refusal() const;

  const Call& call_;
  const size_t start_;
  const size_t bytes_max_;
};

}  // namespace nokv::command
