#include "gateway/command/key_traffic.h"

#include "gateway/backend/hot_key_error.h"
#include "gateway/command/handlers.h"
#include "gateway/command/key_specs.h"
#include "gateway/command/write_check.h"
#include "gateway/resp/integer.h"

#include <span>
#include <string_view>
#include <vector>

namespace nokv::command {
namespace {

// Of a sample with more keys, only some are counted, with more weight.
constexpr size_t kSampledKeysMax = 16;

hot::Key TrafficKey(int database, std::string_view key) {
  return {.bytes = key, .space = static_cast<uint32_t>(database)};
}

// Calls `visit` with each key that a writing command or a script may change.
template <typename Visit>
void VisitChangedKeys(const Command& command, std::span<const std::string_view> words,
                      const Visit& visit) {
  const bool has_one_key = (command.flags & kMovableKeys) == 0 && command.first_key > 0 &&
                           command.first_key == command.last_key;
  if (has_one_key) {  // FindKeys() would allocate memory.
    const auto place = static_cast<size_t>(command.first_key);
    if (place < words.size()) visit(words[place]);
    return;
  }
  for (const FoundKey& key : FindKeys(command, words)) {
    if ((key.flags & kRo) == 0) visit(words[key.place]);
  }
}

}  // namespace

KeyTraffic::KeyTraffic(Clock& clock, const KeyTrafficOptions& options)
    : clock_(clock), sampler_(clock, options.seed), keys_(clock) {
  if (options.writes_per_second_max > 0) limit_.emplace(options.writes_per_second_max);
}

absl::Status KeyTraffic::Check(const Call& call, const Command& command) const {
  absl::Status status;
  int database = call.database;
  const auto check = [&](const Command& each, std::span<const std::string_view> words) {
    const bool is_script = (each.flags & kCountsKeys) != 0 && each.group == Group::kScripting;
    if (is_script ? !IsWrite(call.host, each, words) : (each.flags & kWrite) == 0) return;
    const uint64_t now_nanos = clock_.MonotonicNanos();
    VisitChangedKeys(each, words, [&](std::string_view key) {
      if (!status.ok() || limit_->Allows(TrafficKey(database, key), now_nanos)) return;
      status = backend::HotKeyError(key, limit_->writes_per_second());
    });
  };
  const Block* const block = command.handler == Exec ? call.session.block.get() : nullptr;
  if (block == nullptr || block->is_refused) {
    check(command, call.arguments);
    return status;
  }
  for (const QueuedCommand& queued : block->commands) {
    check(*queued.command, queued.words);
    if (queued.command->handler != Select) continue;
    const int64_t selected = resp::ParseInteger(queued.words[1]).value_or(-1);
    if (selected >= 0 && selected < backend::kDatabases) database = static_cast<int>(selected);
  }
  return status;
}

void KeyTraffic::NoteSample(const Call& call, uint32_t weight) {
  const Command& command = *call.command;
  if (command.group == Group::kScripting) return;  // Its commands are counted.
  const std::vector<FoundKey> found = FindKeys(command, call.arguments);
  const size_t step = 1 + found.size() / (kSampledKeysMax + 1);
  for (size_t i = call.random % step; i < found.size(); i += step) {
    const bool is_write = (command.flags & kWrite) != 0 && (found[i].flags & kRo) == 0;
    keys_.Note(TrafficKey(call.database, call.arguments[found[i].place]),
               is_write ? hot::Use::kWrite : hot::Use::kRead, static_cast<double>(weight * step));
  }
}

void KeyTraffic::CountWrites(const Call& call) {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  VisitChangedKeys(*call.command, call.arguments, [&](std::string_view key) {
    limit_->Count(TrafficKey(call.database, key), now_nanos);
  });
}

}  // namespace nokv::command
