// The limit for file descriptors, and the number of clients that it allows.
//
// Thread-safety: safe.
#pragma once

#include <cstddef>
#include <cstdint>

namespace nokv::redis {

// Reserved for the database's files, connections to the cluster, and the admin server.
inline constexpr uint64_t kReservedDescriptors = 1024;

// Returns how many of the `wanted` clients can be served at the same time. If the process has few
// descriptors, clients get only half of them, because the database also needs files.
size_t ClientsWithin(uint64_t descriptors_max, size_t wanted);

// Returns how many of the `wanted` TLS handshakes may be unfinished at the same time.
size_t HandshakesWithin(uint64_t descriptors_max, size_t wanted);

// Returns the limit for this process.
uint64_t DescriptorLimit();

}  // namespace nokv::redis
