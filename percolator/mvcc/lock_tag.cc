#include "percolator/mvcc/lock_tag.h"

#include "engine/base/random.h"

#include <algorithm>
#include <bit>
#include <cstddef>

namespace nokv::mvcc {
namespace {

using SipState = std::array<uint64_t, 4>;

void SipRounds(int rounds, SipState& v) {
  for (int i = 0; i < rounds; ++i) {
    v[0] += v[1];
    v[2] += v[3];
    v[1] = std::rotl(v[1], 13) ^ v[0];
    v[3] = std::rotl(v[3], 16) ^ v[2];
    v[0] = std::rotl(v[0], 32) + v[3];
    v[2] += v[1];
    v[1] = std::rotl(v[1], 17) ^ v[2];
    v[3] = std::rotl(v[3], 21) ^ v[0];
    v[2] = std::rotl(v[2], 32);
  }
}

}  // namespace

uint64_t SipHash(const std::array<uint64_t, 2>& key, std::string_view message) {
  SipState v = {key[0] ^ 0x736f6d6570736575, key[1] ^ 0x646f72616e646f6d,
                key[0] ^ 0x6c7967656e657261, key[1] ^ 0x7465646279746573};
  for (size_t begin = 0; begin <= message.size(); begin += 8) {
    const std::string_view bytes = message.substr(begin, 8);
    uint64_t word = bytes.size() < 8 ? uint64_t{message.size()} << 56 : 0;
    for (size_t i = 0; i < bytes.size(); ++i) {
      word |= uint64_t{static_cast<uint8_t>(bytes[i])} << 8 * i;
    }
    v[3] ^= word;
    SipRounds(2, v);
    v[0] ^= word;
  }
  v[2] ^= 0xff;
  SipRounds(4, v);
  return v[0] ^ v[1] ^ v[2] ^ v[3];
}

uint64_t TagOf(const TransactionName& transaction, std::string_view primary) {
  static const std::array<uint64_t, 2> kKey = {EntropySeed(), EntropySeed()};
  const std::array<uint64_t, 4> parts = {transaction.start.bits(), transaction.mutations_hash,
                                         transaction.author, SipHash(kKey, primary)};
  const auto bytes = std::bit_cast<std::array<char, sizeof(parts)>>(parts);
  return std::max<uint64_t>(SipHash(kKey, {bytes.data(), bytes.size()}), 1);
}

uint64_t TagOf(const LockRecord& lock) {
  return TagOf({.start = lock.start, .mutations_hash = lock.mutations_hash, .author = lock.author},
               lock.primary);
}

}  // namespace nokv::mvcc
