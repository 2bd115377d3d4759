// Which stores of a simulated cluster have leases, and how often each way to confirm a read ran.
//
// Thread-safety: values.
#pragma once

#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <string>

namespace nokv::simulation {

// A machine keeps its setting through all restarts.
enum class Leases : uint8_t { kNone, kSome, kAll };

// Three of five seeds have no leases, one has them on some stores, and one on all.
inline Leases LeasesOfSeed(uint64_t seed) {
  return seed % 5 == 1 ? Leases::kSome : seed % 5 == 3 ? Leases::kAll : Leases::kNone;
}

// With kSome, one or two of any three machines in a row have leases.
inline bool HasLeases(Leases leases, uint64_t seed, uint64_t machine) {
  return leases == Leases::kAll || (leases == Leases::kSome && (seed + machine) % 2 == 0);
}

inline const char* NameOf(Leases leases) {
  return std::array{"no leases", "some leases", "leases"}[static_cast<size_t>(leases)];
}

struct ReadPaths {
  uint64_t questions = 0;
  uint64_t leased = 0;
  uint64_t fallbacks = 0;  // Heartbeats confirmed a read after its question had failed.

  void Add(const ReadPaths& other) {
    questions += other.questions;
    leased += other.leased;
    fallbacks += other.fallbacks;
  }
};

inline std::string ToString(const ReadPaths& paths) {
  return fmt::format("{} questions, {} reads by lease, {} fallbacks to heartbeats", paths.questions,
                     paths.leased, paths.fallbacks);
}

}  // namespace nokv::simulation
