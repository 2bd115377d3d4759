// MIGRATE: moves keys to another server.
#include "gateway/clients/transfer.h"
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/keys/dump_commands.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace nokv::command {
namespace {

constexpr int64_t kDefaultTimeoutMs = 1000;  // As in Redis, for a timeout of 0 or less.
constexpr size_t kDumpBytesMax = 1 << 30;    // For all values of one command.
constexpr int kRepetitionsMax = 10;

struct MigrateOptions {
  bool copies = false;
  std::span<const std::string_view> keys;
};

// Reads the options into `transfer`. Returns nullopt if it has replied with an error.
std::optional<MigrateOptions> ReadMigrateOptions(Call& call, Transfer* transfer) {
  const auto& words = call.arguments;
  MigrateOptions options{.keys = words.subspan(3, 1)};
  for (size_t i = 6; i < words.size(); ++i) {
    const size_t more = words.size() - 1 - i;
    if (IsWord(words[i], "copy")) {
      options.copies = true;
    } else if (IsWord(words[i], "replace")) {
      transfer->replaces = true;
    } else if (IsWord(words[i], "auth") && more >= 1) {
      transfer->password = words[++i];
    } else if (IsWord(words[i], "auth2") && more >= 2) {
      transfer->user = words[++i];
      transfer->password = words[++i];
    } else if (IsWord(words[i], "keys")) {
      if (!words[3].empty()) {
        call.reply.Error(
            "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string");
        return std::nullopt;
      }
      options.keys = words.subspan(i + 1);
      break;
    } else {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  const std::optional<int64_t> timeout_ms = ReadInteger(call, words[5]);
  if (!timeout_ms || !ReadInteger(call, words[4])) return std::nullopt;
  transfer->host = words[1];
  transfer->port = words[2];
  transfer->database = words[4];
  transfer->timeout_ms = static_cast<uint64_t>(*timeout_ms <= 0 ? kDefaultTimeoutMs : *timeout_ms);
  return options;
}

// Adds the values of the keys. Keys that don't exist are left out, or added as gone.
absl::Status AddValues(Call& call, std::span<const std::string_view> keys, bool adds_gone,
                       Transfer* transfer) {
  size_t bytes = 0;
  for (const std::string_view key : keys) {
    ASSIGN_OR_RETURN(const backend::Object* object, call.keyspace.Find(call.database, key));
    if (object == nullptr && !adds_gone) continue;
    Transfer::Value value{.key = std::string(key), .is_gone = object == nullptr};
    ASSIGN_OR_RETURN(value.stamp, call.keyspace.Stamp(call.database, key));
    if (object != nullptr) {
      const uint64_t now_ms = call.keyspace.now_ms();
      const uint64_t expiry_ms = object->key_expiry_ms();
      if (expiry_ms != 0) value.lifetime_ms = std::max(expiry_ms, now_ms + 1) - now_ms;
      ASSIGN_OR_RETURN(value.dump, DumpObject(call, key, *object));
    }
    bytes += value.dump.size();
    if (bytes > kDumpBytesMax) {
      return ResourceExhaustedError("the values have more than {} bytes together; move fewer keys",
                                    kDumpBytesMax);
    }
    transfer->values.push_back(std::move(value));
  }
  return absl::OkStatus();
}

// Removes the key. If the key has changed since its value was read, keeps it and returns false. The
// key has also changed if the other server is a gateway to the same data.
absl::StatusOr<bool> RemoveSent(Call& call, const Transfer::Value& sent) {
  ASSIGN_OR_RETURN(const backend::KeyStamp now, call.keyspace.Stamp(call.database, sent.key));
  if (!(now == sent.stamp)) return false;
  if (!sent.is_gone) RETURN_IF_ERROR(call.keyspace.Remove(call.database, sent.key).status());
  return true;
}

void Await(Call& call, std::shared_ptr<Transfer> transfer) {
  call.wait.emplace();
  call.wait->transfer = std::move(transfer);
}

// Ends the command after its values were sent. If some have changed meanwhile, they are sent again.
absl::Status FinishTransfer(Call& call, const MigrateOptions& options, const Transfer& sent,
                            std::shared_ptr<Transfer> next) {
  std::vector<std::string_view> changed;
  for (const Transfer::Value& value : sent.values) {
    if (options.copies || !value.is_done) continue;
    ASSIGN_OR_RETURN(const bool is_removed, RemoveSent(call, value));
    if (!is_removed) changed.push_back(value.key);
  }
  if (!sent.error.empty()) {
    call.reply.Error(sent.error);
  } else if (changed.empty()) {
    call.reply.Ok();
  } else if (sent.repetitions == kRepetitionsMax) {
    call.reply.Error(fmt::format(
        "ERR NoKV: {} keys are changed all the time, so they are still here; the other server has "
        "older values of them",
        changed.size()));
  } else {
    next->replaces = true;
    next->repetitions = sent.repetitions + 1;
    RETURN_IF_ERROR(AddValues(call, changed, /*adds_gone=*/true, next.get()));
    Await(call, std::move(next));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status Migrate(Call& call) {
  auto transfer = std::make_shared<Transfer>();
  const std::optional<MigrateOptions> options = ReadMigrateOptions(call, transfer.get());
  if (!options) return absl::OkStatus();
  if (call.is_executed) {
    call.reply.Error("ERR NoKV: MIGRATE can't run in a script or between MULTI and EXEC");
    return absl::OkStatus();
  }
  const std::shared_ptr<const Transfer> sent = call.session.transfer;
  if (call.has_waited && sent != nullptr) {
    if (call.host.clients.waiters.EndOf(call.session.id) == WaitEnd::kNone) {
      return FinishTransfer(call, *options, *sent, std::move(transfer));
    }
    call.reply.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(AddValues(call, options->keys, /*adds_gone=*/false, transfer.get()));
  if (transfer->values.empty()) {
    call.reply.Simple("NOKEY");
  } else {
    Await(call, std::move(transfer));
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
