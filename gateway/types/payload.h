// Stores computed payloads and copies objects, for all types.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"

#include <string>

namespace nokv::types {

// Sets the object's payload to a computed value, which stays valid until the batch ends. A large
// payload is freed earlier if the batch replaces it.
void SetPayload(backend::Keyspace& keyspace, std::string payload, backend::Object* object);

// Copies an object and all of its records, so that the caller can store it under `key`. Returns
// ResourceExhausted if the copy would need more than Keyspace::kept_bytes_max() of memory.
absl::StatusOr<backend::Object> CopyObject(backend::Keyspace& keyspace,
                                           const backend::Object& object, int database,
                                           std::string_view key);

}  // namespace nokv::types
