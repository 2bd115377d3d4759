#include "raftstore/store/requests/key_traffic.h"

#include <string>

namespace nokv::store {
namespace {

bool ChangesKey(const kv::v1::Mutation& mutation) {
  return mutation.kind() == kv::v1::MUTATION_KIND_PUT ||
         mutation.kind() == kv::v1::MUTATION_KIND_DELETE ||
         mutation.kind() == kv::v1::MUTATION_KIND_ADD;
}

}  // namespace

KeyTraffic::KeyTraffic(Clock& clock, uint64_t seed, uint64_t writes_max)
    : sampler_(clock, seed), keys_(clock) {
  if (writes_max != 0) limit_.emplace(writes_max);
}

Refusal KeyTraffic::Admit(const Command& command, uint64_t now_nanos) {
  if (command.has_get()) Note(command.get().key(), hot::Use::kRead);
  for (const std::string& key : command.batch_get().keys()) Note(key, hot::Use::kRead);
  for (const kv::v1::Mutation& mutation : command.prewrite().mutations()) {
    Note(mutation.key(), ChangesKey(mutation) ? hot::Use::kWrite : hot::Use::kRead);
  }
  if (!limit_.has_value()) return std::nullopt;
  return Limit(command.prewrite(), now_nanos);
}

void KeyTraffic::Note(std::string_view key, hot::Use use) {
  if (const uint32_t weight = sampler_.Next(); weight != 0) keys_.Note({.bytes = key}, use, weight);
}

// A refused request costs none of its keys a write.
Refusal KeyTraffic::Limit(const kv::v1::PrewriteRequest& request, uint64_t now_nanos) {
  for (const kv::v1::Mutation& mutation : request.mutations()) {
    if (ChangesKey(mutation) && !limit_->Allows({.bytes = mutation.key()}, now_nanos)) {
      return KeyTooHot(mutation.key(), limit_->writes_per_second());
    }
  }
  for (const kv::v1::Mutation& mutation : request.mutations()) {
    if (ChangesKey(mutation)) limit_->Count({.bytes = mutation.key()}, now_nanos);
  }
  return std::nullopt;
}

}  // namespace nokv::store
