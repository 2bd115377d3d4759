#include "gateway/script/scripts.h"

#include "gateway/script/script_flags.h"
#include "gateway/script/sha1.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

namespace nokv::script {
namespace {

constexpr size_t kShaSize = 40;

// A compiled script needs several times more memory than its source.
constexpr size_t kRecentBytesMax = 16 << 20;
constexpr size_t kRecentScriptsMax = 10'000;
constexpr size_t kKeptBytesPerScript = 512;
constexpr size_t kDryRunScriptsMax = 16;

// Splits off the text before the next separator.
std::string_view TakeUntil(char separator, std::string_view* text) {
  const size_t end = std::min(text->find(separator), text->size());
  const std::string_view taken = text->substr(0, end);
  text->remove_prefix(std::min(end + 1, text->size()));
  return taken;
}

absl::Status ReadFlags(std::string_view flags, Script* script) {
  while (!flags.empty()) {
    const std::string_view flag = TakeUntil(',', &flags);
    if (std::find(kScriptFlags.begin(), kScriptFlags.end(), flag) == kScriptFlags.end()) {
      return InvalidArgumentError("Unexpected flag in script shebang: {}", flag);
    }
    script->is_read_only |= flag == kScriptFlags[0];
    script->allows_oom |= flag == kScriptFlags[1];
  }
  return absl::OkStatus();
}

// Reads the first line if it begins with "#!", such as "#!lua flags=no-writes". Returns the code
// after it. The end of the line stays, so that Lua counts the lines right.
absl::StatusOr<std::string_view> ReadHeader(std::string_view source, Script* script) {
  if (!source.starts_with("#!")) return source;
  const size_t end = source.find('\n');
  if (end == std::string_view::npos) return InvalidArgumentError("Invalid script shebang");
  std::string_view line = source.substr(0, end);
  const std::string_view engine = TakeUntil(' ', &line);
  if (engine != "#!lua") {
    return InvalidArgumentError("Unexpected engine in script shebang: {}", engine);
  }
  script->has_header = true;
  while (!line.empty()) {
    const std::string_view option = TakeUntil(' ', &line);
    if (option.starts_with("flags=")) {
      RETURN_IF_ERROR(ReadFlags(option.substr(6), script));
    } else if (!option.empty()) {
      return InvalidArgumentError("Unknown lua shebang option: {}", option);
    }
  }
  return source.substr(end);
}

}  // namespace

bool HasNoWritesFlag(std::string_view source) {
  Script script;
  return ReadHeader(source, &script).ok() && script.is_read_only;
}

const Script* Scripts::Find(std::string_view sha) {
  if (sha.size() != kShaSize) return nullptr;
  std::array<char, kShaSize> lowered;
  std::transform(sha.begin(), sha.end(), lowered.begin(),
                 [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; });
  const auto found = by_sha_.find(std::string_view(lowered.data(), lowered.size()));
  if (found == by_sha_.end()) return nullptr;
  if (!found->second->is_kept) recent_.splice(recent_.begin(), recent_, found->second);
  return &*found->second;
}

absl::StatusOr<Script> Scripts::Compile(std::string sha, std::string_view source) {
  Script script{.sha = std::move(sha), .source_bytes = source.size()};
  ASSIGN_OR_RETURN(const std::string_view code, ReadHeader(source, &script));
  const absl::StatusOr<int> function = interpreter_->Compile(code);
  if (!function.ok()) {
    return InvalidArgumentError("Error compiling script (new function): {}",
                                StdView(function.status().message()));
  }
  script.function = *function;
  return script;
}

absl::StatusOr<const Script*> Scripts::Load(std::string_view source) {
  std::string sha = Sha1Hex(source);
  if (const Script* const known = Find(sha)) return known;
  ASSIGN_OR_RETURN(Script script, Compile(std::move(sha), source));
  recent_bytes_ += script.source_bytes;
  recent_.push_front(std::move(script));
  by_sha_.emplace(recent_.front().sha, recent_.begin());
  const size_t bytes_max = std::min(kRecentBytesMax, script_bytes_max_ / 4);
  while (recent_.size() > 1 && (recent_bytes_ > bytes_max || recent_.size() > kRecentScriptsMax)) {
    ForgetLast();
  }
  return &recent_.front();
}

absl::StatusOr<const Script*> Scripts::Keep(std::string_view source) {
  std::string sha = Sha1Hex(source);
  const auto known = by_sha_.find(std::string_view(sha));
  if (known != by_sha_.end() && known->second->is_kept) return &*known->second;
  const size_t bytes = kept_bytes_ + source.size() + kKeptBytesPerScript;
  if (bytes > script_bytes_max_ / 4) {
    return ResourceExhaustedError(
        "the scripts of SCRIPT LOAD can have {} MiB together; remove them with SCRIPT FLUSH",
        script_bytes_max_ / 4 >> 20);
  }
  if (known != by_sha_.end()) {
    recent_bytes_ -= source.size();
    kept_.splice(kept_.begin(), recent_, known->second);
  } else {
    ASSIGN_OR_RETURN(Script script, Compile(std::move(sha), source));
    kept_.push_front(std::move(script));
    by_sha_.emplace(kept_.front().sha, kept_.begin());
  }
  kept_bytes_ = bytes;
  kept_.front().is_kept = true;
  return &kept_.front();
}

const Script* Scripts::FindForDryRun(std::string_view sha) {
  if (const Script* const known = Find(sha)) return known;
  const auto found = std::find_if(for_dry_runs_.begin(), for_dry_runs_.end(),
                                  [sha](const Script& script) { return script.sha == sha; });
  return found == for_dry_runs_.end() ? nullptr : &*found;
}

absl::StatusOr<const Script*> Scripts::LoadForDryRun(std::string_view source) {
  std::string sha = Sha1Hex(source);
  if (const Script* const known = FindForDryRun(sha)) return known;
  ASSIGN_OR_RETURN(Script script, Compile(std::move(sha), source));
  // After a large script only that one stays, so they need little memory together.
  const size_t others_max =
      source.size() > kRecentBytesMax / kDryRunScriptsMax ? 0 : kDryRunScriptsMax - 1;
  while (for_dry_runs_.size() > others_max) {
    interpreter_->Release(for_dry_runs_.back().function);
    for_dry_runs_.pop_back();
  }
  for_dry_runs_.push_front(std::move(script));
  return &for_dry_runs_.front();
}

absl::Status Scripts::Run(const Invocation& invocation, resp::Writer& reply) {
  const std::shared_ptr<Interpreter> interpreter = interpreter_;
  return interpreter->Run(invocation, reply);
}

void Scripts::ForgetLast() {
  const Script& last = recent_.back();
  interpreter_->Release(last.function);
  recent_bytes_ -= last.source_bytes;
  by_sha_.erase(last.sha);
  recent_.pop_back();
}

void Scripts::Clear() {
  by_sha_.clear();
  recent_.clear();
  kept_.clear();
  for_dry_runs_.clear();
  recent_bytes_ = 0;
  kept_bytes_ = 0;
  interpreter_ = std::make_shared<Interpreter>(clock_, script_bytes_max_);
}

}  // namespace nokv::script
