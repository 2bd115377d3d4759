#include "cmd/nokv-redis/descriptors.h"

#include <algorithm>
#include <sys/resource.h>

namespace nokv::redis {

size_t ClientsWithin(uint64_t descriptors_max, size_t wanted) {
  const uint64_t reserved = std::min(kReservedDescriptors, descriptors_max / 2);
  return std::clamp<uint64_t>(descriptors_max - reserved, 1, wanted);
}

size_t HandshakesWithin(uint64_t descriptors_max, size_t wanted) {
  return std::clamp<uint64_t>(descriptors_max / 8, 1, wanted);
}

uint64_t DescriptorLimit() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

}  // namespace nokv::redis
