// The interface through which scripts run commands and write to the log.
//
// Run() and Yield() may suspend the script. Other scripts may then begin and end in the same
// interpreter, in any order. Both functions must return: Lua would swallow an exception that
// unwinds the stack of a suspended script.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "gateway/resp/writer.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace nokv::script {

// Redis's numbers for redis.log().
enum class LogLevel : uint8_t { kDebug = 0, kVerbose = 1, kNotice = 2, kWarning = 3 };

// Maximum length of a text that a script logs. The rest is cut off, as in Redis.
inline constexpr size_t kLogBytesMax = 1024;

class CommandRunner {
 public:
  virtual ~CommandRunner() = default;

  // Runs a command and appends its reply. `words` are valid only during the call and never empty. A
  // status other than OK stops the script, even if the script catches errors.
  virtual absl::Status Run(std::span<const std::string_view> words, resp::Protocol protocol,
                           std::string* reply) = 0;

  // Called now and then while the script computes. A status other than OK stops it, as with Run().
  virtual absl::Status Yield() { return absl::OkStatus(); }

  // For how long Run() and Yield() were suspended, in total. This isn't running time of the script.
  virtual uint64_t waited_nanos() const { return 0; }

  // True if the words name a command.
  virtual bool HasCommand(std::span<const std::string_view> words) const = 0;

  // True if the script's user may run the command, which exists.
  virtual bool MayRun(std::span<const std::string_view> /*words*/) const { return true; }

  virtual void Log(LogLevel level, std::string_view text) = 0;
};

}  // namespace nokv::script
