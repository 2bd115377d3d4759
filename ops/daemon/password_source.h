// Reads passwords from files, variables and the terminal. No flag takes a password, because other
// users of the machine can see a command line.
//
// A password is never empty, and no error contains one.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "engine/base/status.h"

#include <cstddef>
#include <optional>
#include <string>

namespace nokv::daemon {

inline constexpr size_t kPasswordBytesMax = 4096;

// Returns the content of a file without a byte order mark, and without one LF or CR LF at its end.
// The file may be a pipe. "-" takes one line from standard input, and leaves the rest unread.
absl::StatusOr<std::string> ReadPasswordFile(const std::string& path);

// Returns the value of an environment variable, or an empty string.
std::string Variable(const std::string& name);

struct PasswordSource {
  std::string file = {};      // Used if it is not empty.
  std::string variable = {};  // A name such as NOKV_PASSWORD. Used if it has a value.
  std::string prompt = {};    // Such as "Password of alice". Used if standard input is a terminal.
  bool asks_twice = false;    // The prompt is for a new password.
};

// Tries the sources in the order of their fields. Returns nothing if none applies.
absl::StatusOr<std::optional<std::string>> ReadPassword(const PasswordSource& source);

struct PasswordToSet {
  std::string text = {};  // As ReadPassword() returns it.
  // An error if the source seems to have more than the password, such as an empty line or a
  // comment. Refuse the password then, unless it may be in use already.
  absl::Status flaw = {};
};

// Like ReadPassword(), but also consumes the lines that follow on standard input.
absl::StatusOr<std::optional<PasswordToSet>> ReadPasswordToSet(const PasswordSource& source);

}  // namespace nokv::daemon
