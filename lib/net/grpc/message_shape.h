// Counts the fields of a message from its bytes, without parsing it.
//
// An empty element of a list takes two bytes on the wire but a hundred in memory, so the size of a
// message does not limit the memory that parsing takes.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/codec.h"

#include <cstddef>
#include <span>
#include <string_view>

namespace nokv::net {

// Reads the number of one field, and its content if it is length-prefixed. False if the bytes are
// not a field.
bool ReadField(Decoder& in, int* field, std::string_view* content);

// Counts the fields of `message` in counts[0], the fields of the messages in it in counts[1], and
// so on for as many levels as there are counts. Every length-prefixed field counts as a message, so
// only the last level may have text or bytes. Returns false as soon as a level has more fields than
// its maximum, or if the bytes are not a message.
bool CountFields(std::string_view message, std::span<const size_t> fields_max,
                 std::span<size_t> counts);

}  // namespace nokv::net
