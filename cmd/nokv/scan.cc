#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/redis_keys.h"
#include "engine/base/codec.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/pending_changes.h"
#include "lib/auth/users/user_store.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <optional>
#include <utility>

namespace nokv::cli {
namespace {

constexpr size_t kShownValueBytesMax = 64;

struct ScanFlags : CommonFlags {
  std::string start;
  std::string end;
  std::string prefix;
  uint64_t limit = 100;
  bool reverse = false;
  bool keys_only = false;
};

struct Entry {
  std::string key;
  std::string value;  // Empty if values are not wanted.
  uint64_t expiry_ms = 0;
};

// Prints each entry as soon as it is read. So a scan without a limit doesn't need memory for its
// result.
class EntryPrinter {
 public:
  explicit EntryPrinter(const ScanFlags& flags) : flags_(flags) {
    if (!flags_.json) return;
    const std::string keyspace = JsonText(KeyspaceJson(flags_), -1);
    Print(fmt::format("{{\n  {},\n  \"entries\": [", keyspace.substr(1, keyspace.size() - 2)));
  }

  void Add(const Entry& entry) {
    flags_.json ? AddJson(entry) : AddText(entry);
    count_ += 1;
  }

  // `more` is true if there are further keys. Then --`next_flag` `next_key` continues the scan.
  void Finish(bool more, const std::string& next_flag, const std::string& next_key) {
    if (flags_.json) {
      Print(count_ == 0 ? "]" : "\n  ]");
      Print(fmt::format(",\n  \"count\": {},\n  \"more\": {}", count_, more));
      if (more) {
        Print(
            fmt::format(",\n  \"next_{}\": {}", next_flag, JsonText(KeyToText(flags_, next_key))));
      }
      Print("\n}\n");
    } else if (more) {
      // If both outputs go to the same terminal, this keeps their lines in order.
      std::fflush(stdout);
      fmt::print(
          stderr,
          "nokv: {} keys shown, but there are more: continue with --{} '{}', or use --limit 0\n",
          count_, next_flag, KeyToText(flags_, next_key));
    }
  }

  uint64_t count() const { return count_; }

 private:
  void AddJson(const Entry& entry) {
    nlohmann::ordered_json out;
    out["key"] = KeyToText(flags_, entry.key);
    if (!flags_.keys_only) {
      PutValue(out, flags_, "value", entry.value);
      out["value_bytes"] = entry.value.size();
    }
    out["expiry_ms"] = entry.expiry_ms;
    Print(count_ == 0 ? "\n    " : ",\n    ");
    Print(JsonText(out, -1));
  }

  void AddText(const Entry& entry) {
    std::string line = KeyToText(flags_, entry.key);
    if (!flags_.keys_only) {
      const std::string_view value = entry.value;
      const std::string_view shown = value.substr(0, kShownValueBytesMax);
      line += "  " + (flags_.hex ? ToHex(shown) : Escape(shown));
      if (shown.size() < value.size()) line += fmt::format("... ({})", HumanBytes(value.size()));
    }
    if (entry.expiry_ms != 0) line += "  [until " + ExpiryText(entry.expiry_ms) + "]";
    PrintLine(line);
  }

  const ScanFlags& flags_;
  uint64_t count_ = 0;
};

// Sets the range of keys from --start, --end and --prefix. An empty bound means no bound.
absl::Status SetBounds(const ScanFlags& flags, IteratorOptions& options) {
  ASSIGN_OR_RETURN(options.lower_bound, KeyFromText(flags, flags.start));
  ASSIGN_OR_RETURN(options.upper_bound, KeyFromText(flags, flags.end));
  ASSIGN_OR_RETURN(const std::string prefix, KeyFromText(flags, flags.prefix));
  if (flags.redis) {  // Redis keys are ordered by slot and hash, so Scanner must check the prefix.
    const int database = flags.redis_database;
    for (std::string* const bound : {&options.lower_bound, &options.upper_bound}) {
      RETURN_IF_ERROR(CheckFitsRedis(*bound));
      if (!bound->empty()) *bound = RedisKeyInEngine(database, *bound);
    }
    if (options.lower_bound.empty()) {
      options.lower_bound = backend::SpaceStart(backend::kObjectSpace, database);
    }
    if (options.upper_bound.empty()) {
      options.upper_bound = backend::SpaceEnd(backend::kObjectSpace, database);
    }
    return absl::OkStatus();
  }
  const std::string prefix_end = PrefixEnd(prefix);
  options.lower_bound = std::max(options.lower_bound, prefix);
  if (options.upper_bound.empty() || (!prefix_end.empty() && prefix_end < options.upper_bound)) {
    options.upper_bound = prefix_end;
  }
  return absl::OkStatus();
}

// True for the row of a user, which has the hashes of its passwords. Only `nokv get` prints it.
bool IsUser(const Entry& entry) {
  if (entry.key.starts_with(users::kRowsStart)) return users::DecodeUser(entry.value).ok();
  // PD's database has two versions before the user (pd/storage/records.h).
  Decoder record(entry.value);
  uint64_t version = 0;
  std::string_view user;
  return entry.key.starts_with('u') && record.Varint(&version) && record.Varint(&version) &&
         record.LengthPrefixed(&user) && record.done() && users::DecodeUser(user).ok();
}

// Returns the entries to print, one after the other.
class Scanner {
 public:
  static absl::StatusOr<Scanner> Create(DB& db, const ScanFlags& flags, IteratorOptions options) {
    ASSIGN_OR_RETURN(std::string prefix, KeyFromText(flags, flags.prefix));
    // The expiry of a Redis key is in its value.
    options.keys_only = flags.keys_only && !flags.redis;
    return Scanner(db, flags, std::move(prefix), db.NewIterator(options));
  }

  // Returns nullopt at the end. If `wants_value` is false, the value may be missing.
  absl::StatusOr<std::optional<Entry>> Next(bool wants_value) {
    while (true) {
      Step();
      if (!iterator_->Valid()) break;
      ASSIGN_OR_RETURN(std::optional<Entry> entry,
                       flags_.redis ? RedisEntry(wants_value) : PlainEntry(wants_value));
      if (entry) return entry;
    }
    RETURN_IF_ERROR(iterator_->status());
    return std::nullopt;
  }

 private:
  Scanner(DB& db, const ScanFlags& flags, std::string prefix, std::unique_ptr<Iterator> iterator)
      : db_(db), flags_(flags), prefix_(std::move(prefix)), iterator_(std::move(iterator)) {}

  void Step() {
    if (is_started_) {
      flags_.reverse ? iterator_->Prev() : iterator_->Next();
    } else {
      flags_.reverse ? iterator_->SeekToLast() : iterator_->SeekToFirst();
    }
    if (flags_.redis && !flags_.reverse) backend::SkipRecords(*iterator_);
    is_started_ = true;
  }

  absl::StatusOr<std::optional<Entry>> PlainEntry(bool wants_value) {
    Entry entry{
        .key = std::string(iterator_->key()), .value = {}, .expiry_ms = iterator_->expiry_ms()};
    if (wants_value) entry.value = iterator_->value();
    if (wants_value && IsUser(entry)) entry.value = "(user)";
    RETURN_IF_ERROR(iterator_->status());  // If a value can't be read, it looks empty.
    return entry;
  }

  // Returns nullopt if the key has another prefix or has expired.
  absl::StatusOr<std::optional<Entry>> RedisEntry(bool wants_value) {
    std::optional<backend::DecodedKey> key = backend::DecodeObjectKey(iterator_->key());
    if (!key || !key->key.starts_with(prefix_)) return std::nullopt;
    const std::string_view value = iterator_->value();
    RETURN_IF_ERROR(iterator_->status());
    ASSIGN_OR_RETURN(std::optional<RedisObject> object, DecodeRedisObject(value));
    if (!object) return std::nullopt;
    if (wants_value) RETURN_IF_ERROR(ReadChunks(db_, &*object));
    return Entry{.key = std::move(key->key),
                 .value = object->type == "string" ? std::move(object->value)
                                                   : fmt::format("({})", object->type),
                 .expiry_ms = object->expiry_ms};
  }

  DB& db_;
  const ScanFlags& flags_;
  std::string prefix_;
  std::unique_ptr<Iterator> iterator_;
  bool is_started_ = false;
};

absl::Status Scan(const ScanFlags& flags) {
  IteratorOptions options;
  RETURN_IF_ERROR(SetBounds(flags, options));
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenReadOnly(flags.workdir));
  ASSIGN_OR_RETURN(options.column_family, FindFamily(*db, flags.column_family));

  EntryPrinter printer(flags);
  const bool is_empty_range =
      !options.upper_bound.empty() && options.lower_bound >= options.upper_bound;
  if (is_empty_range) {
    printer.Finish(false, "", "");
    return absl::OkStatus();
  }

  ASSIGN_OR_RETURN(Scanner scanner, Scanner::Create(*db, flags, options));
  const auto has_room = [&] { return flags.limit == 0 || printer.count() < flags.limit; };
  std::string last_key;
  absl::StatusOr<std::optional<Entry>> entry = scanner.Next(!flags.keys_only);
  while (entry.ok() && *entry && has_room()) {
    printer.Add(**entry);
    last_key = (*entry)->key;
    entry = scanner.Next(!flags.keys_only && has_room());
  }
  // A next scan must begin at the first key that was not printed. In reverse order, it must end
  // before the last printed key.
  const bool more = entry.ok() && entry->has_value();
  const std::string next_key = more && !flags.reverse ? (*entry)->key : last_key;
  printer.Finish(more, flags.reverse ? "end" : "start", next_key);
  return entry.status();
}

}  // namespace

void AddScan(CLI::App& app, Action& chosen) {
  const auto [command, flags] =
      AddCommand(app, chosen,
                 {.name = "scan",
                  .description = "Print the keys of a range with their values",
                  .example = "nokv scan --workdir ./nokv-data --prefix user: --limit 10"},
                 Scan);
  AddKeyFlags(command, flags);
  AddRedisFlags(command, flags);
  command.add_option("--start", flags.start, "First key to print")->type_name("KEY");
  command.add_option("--end", flags.end, "Stop before this key")->type_name("KEY");
  command.add_option("--prefix", flags.prefix, "Print only keys that begin with this")
      ->type_name("KEY");
  command.add_option("--limit", flags.limit, "Largest number of keys to print; 0 for all")
      ->capture_default_str()
      ->check(CheckWhole)
      ->type_name("N");
  command.add_flag("--reverse", flags.reverse, "Print from the last key to the first");
  command.add_flag("--keys-only", flags.keys_only, "Print only keys; values are not read");
}

}  // namespace nokv::cli
