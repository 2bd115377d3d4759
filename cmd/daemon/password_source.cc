#include "cmd/daemon/password_source.h"

#include "cmd/config/saved_text.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <string_view>
#include <termios.h>
#include <unistd.h>
#include <utility>

namespace nokv::daemon {
namespace {

// This leaves room for UTF-16, a byte order mark and a line ending.
constexpr size_t kSavedPasswordBytesMax = 2 * kPasswordBytesMax + 8;
constexpr std::array kEndingSignals = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

enum class ReadUntil { kEnd, kLineEnd };

absl::Status PasswordTooLong(std::string_view source) {
  return InvalidArgumentError("the password from {} is longer than {} bytes", source,
                              kPasswordBytesMax);
}

// Reads single bytes, so that the input after a line stays for the command.
absl::StatusOr<std::string> ReadSecretBytes(int descriptor, ReadUntil until,
                                            std::string_view source) {
  std::string bytes;
  while (bytes.size() <= kSavedPasswordBytesMax) {
    char byte = 0;
    const ssize_t size = read(descriptor, &byte, 1);
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return ErrnoStatus(errno, "read the password from", source);
    if (size == 0) return bytes;
    bytes += byte;
    if (byte == '\n' && until == ReadUntil::kLineEnd) return bytes;
  }
  return PasswordTooLong(source);
}

absl::StatusOr<std::string> PasswordOfSavedText(std::string text, std::string_view source) {
  constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) {  // PowerShell saves UTF-16.
    absl::StatusOr<std::string> decoded = config::DecodeSavedText(std::move(text));
    if (!decoded.ok()) {
      return InvalidArgumentError("the password from {} is invalid UTF-16; save it as UTF-8",
                                  source);
    }
    text = *std::move(decoded);
  } else if (text.starts_with(kUtf8Mark)) {
    text.erase(0, kUtf8Mark.size());
  }
  if (text.ends_with('\n')) text.resize(text.size() - (text.ends_with("\r\n") ? 2 : 1));
  if (text.empty()) return InvalidArgumentError("the password from {} is empty", source);
  if (text.size() > kPasswordBytesMax) return PasswordTooLong(source);
  return text;
}

termios terminal_before_prompt;  // A signal handler needs it.

void RestoreTerminalAndEnd(int number) {
  tcsetattr(STDIN_FILENO, TCSANOW, &terminal_before_prompt);
  std::signal(number, SIG_DFL);
  std::raise(number);
}

// Turns the terminal's echo off while it exists. Ctrl-C turns it on again, too.
class HiddenTyping {
 public:
  HiddenTyping() {
    tcgetattr(STDIN_FILENO, &terminal_before_prompt);
    for (size_t i = 0; i < kEndingSignals.size(); ++i) {
      sigaction(kEndingSignals[i], nullptr, &actions_[i]);
      if (actions_[i].sa_handler == SIG_DFL) std::signal(kEndingSignals[i], RestoreTerminalAndEnd);
    }
    termios hidden = terminal_before_prompt;
    hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    tcsetattr(STDIN_FILENO, TCSANOW, &hidden);
  }

  ~HiddenTyping() {
    tcsetattr(STDIN_FILENO, TCSANOW, &terminal_before_prompt);
    for (size_t i = 0; i < kEndingSignals.size(); ++i) {
      sigaction(kEndingSignals[i], &actions_[i], nullptr);
    }
  }

  HiddenTyping(const HiddenTyping&) = delete;
  HiddenTyping& operator=(const HiddenTyping&) = delete;

 private:
  std::array<struct sigaction, kEndingSignals.size()> actions_ = {};
};

absl::StatusOr<std::string> AskForPassword(const std::string& prompt) {
  constexpr std::string_view kSource = "the terminal";
  const HiddenTyping hidden;
  std::fputs((prompt + ": ").c_str(), stderr);
  absl::StatusOr<std::string> line = ReadSecretBytes(STDIN_FILENO, ReadUntil::kLineEnd, kSource);
  std::fputs("\n", stderr);
  if (!line.ok()) return line;
  return PasswordOfSavedText(*std::move(line), kSource);
}

}  // namespace

absl::StatusOr<std::string> ReadPasswordFile(const std::string& path) {
  if (path == "-") {
    constexpr std::string_view kSource = "standard input";
    if (isatty(STDIN_FILENO) == 1) return AskForPassword("Password");
    ASSIGN_OR_RETURN(std::string line, ReadSecretBytes(STDIN_FILENO, ReadUntil::kLineEnd, kSource));
    return PasswordOfSavedText(std::move(line), kSource);
  }
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor == -1) return ErrnoStatus(errno, "open the password file", path);
  absl::StatusOr<std::string> bytes = ReadSecretBytes(descriptor, ReadUntil::kEnd, path);
  close(descriptor);
  if (!bytes.ok()) return bytes;
  return PasswordOfSavedText(*std::move(bytes), path);
}

std::string Variable(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  return value == nullptr ? "" : value;
}

absl::StatusOr<std::optional<std::string>> ReadPassword(const PasswordSource& source) {
  if (!source.file.empty()) {
    ASSIGN_OR_RETURN(std::string saved, ReadPasswordFile(source.file));
    return std::optional(std::move(saved));
  }
  if (std::string value = Variable(source.variable); !value.empty()) {
    if (value.size() > kPasswordBytesMax) return PasswordTooLong(source.variable);
    return std::optional(std::move(value));
  }
  if (source.prompt.empty() || isatty(STDIN_FILENO) != 1) return std::nullopt;
  ASSIGN_OR_RETURN(std::string typed, AskForPassword(source.prompt));
  if (source.asks_twice) {
    ASSIGN_OR_RETURN(const std::string again, AskForPassword("The same again"));
    if (again != typed) return InvalidArgumentError("the two passwords differ");
  }
  return std::optional(std::move(typed));
}

}  // namespace nokv::daemon
