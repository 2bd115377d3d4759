// The loaded scripts, found by their SHA1, and the interpreter that runs them.
//
// Scripts of SCRIPT LOAD stay until Clear(). Those of EVAL are remembered too, but if there are too
// many, the least recently used ones are forgotten.
//
// Thread-safety: none.
#pragma once

#include "gateway/script/interpreter.h"

#include <absl/container/flat_hash_map.h>

#include <list>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::script {

struct Script {
  std::string sha;
  size_t source_bytes = 0;
  int function = 0;           // The compiled function, for Interpreter::Run().
  bool has_header = false;    // Its first line begins with "#!lua".
  bool is_read_only = false;  // The header has the flag no-writes.
  bool allows_oom = false;    // It has the flag allow-oom.
  bool is_kept = false;       // By Scripts::Keep().
  // For the caller: until when it need not store the script for other gateways.
  mutable uint64_t shared_until_ms = 0;
};

// True if the header of the source has the flag no-writes.
bool HasNoWritesFlag(std::string_view source);

class Scripts {
 public:
  // The parameters are those of Interpreter.
  Scripts(Clock& clock, size_t script_bytes_max)
      : clock_(clock), script_bytes_max_(script_bytes_max) {
    Clear();
  }

  // Returns null if the script is unknown. Pointers to scripts are valid until a script is added or
  // Clear() is called. That can happen during Run().
  const Script* Find(std::string_view sha);

  // Returns the script with this source. InvalidArgument with Redis's message if it has errors.
  absl::StatusOr<const Script*> Load(std::string_view source);

  // As Load(), but the script is never forgotten. ResourceExhausted if the sources of such scripts
  // would need more than a quarter of `script_bytes_max`.
  absl::StatusOr<const Script*> Keep(std::string_view source);

  // As Find() and Load(), for trial runs (gateway/backend/keyspace.h). Scripts that these add are
  // unknown to all other functions, and displace no others.
  const Script* FindForDryRun(std::string_view sha);
  absl::StatusOr<const Script*> LoadForDryRun(std::string_view source);

  // As Interpreter::Run(). While the run is suspended, all functions may be called, even Clear().
  absl::Status Run(const Invocation& invocation, resp::Writer& reply);

  void Clear();

  size_t size() const { return by_sha_.size(); }

  size_t memory_bytes() const { return interpreter_->memory_bytes(); }

 private:
  absl::StatusOr<Script> Compile(std::string sha, std::string_view source);
  void ForgetLast();

  Clock& clock_;
  const size_t script_bytes_max_;
  std::shared_ptr<Interpreter> interpreter_;  // Shared with the runs in progress.
  std::list<Script> recent_;                  // The most recently used one is first.
  std::list<Script> kept_;
  std::list<Script> for_dry_runs_;  // The newest one is first. They aren't in `by_sha_`.
  absl::flat_hash_map<std::string_view, std::list<Script>::iterator> by_sha_;
  size_t recent_bytes_ = 0;  // Total size of the sources.
  size_t kept_bytes_ = 0;    // The same, plus an estimate for each script.
};

}  // namespace nokv::script
