#include "ops/daemon/password_source.h"

#include "ops/topology/saved_text.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <poll.h>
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

// These two return the cause of a flaw, or an empty text.
std::string_view FlawOfLines(std::string_view text) {
  if (text.find_first_of("\r\n") == std::string_view::npos) return {};
  return "has more than one line, such as an empty line or a comment";
}

std::string_view FlawOfSavedText(std::string_view text) {
  const auto is_control = [](unsigned char byte) {
    return byte < ' ' && byte != '\r' && byte != '\n';
  };
  if (std::any_of(text.begin(), text.end(), is_control)) {
    return "has a tab or another control character, or is not UTF-8";
  }
  if (const std::string_view flaw = FlawOfLines(text); !flaw.empty()) return flaw;
  if (text.starts_with("# ") || text.find(" # ") != std::string_view::npos) return "has a comment";
  for (const std::string_view space : {" ", "\u00a0", "\u200b", "\ufeff"}) {
    if (text.starts_with(space) || text.ends_with(space)) return "begins or ends with a space";
  }
  return {};
}

// Waits only briefly, because the writer may keep its pipe open.
bool HasMoreTextOnStandardInput() {
  constexpr int kWaitMillis = 100;
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  unsigned char byte = 0;
  for (size_t i = 0; i < kSavedPasswordBytesMax; ++i) {
    if (poll(&input, 1, kWaitMillis) != 1 || read(STDIN_FILENO, &byte, 1) != 1) return false;
    if (byte > ' ') break;
  }
  return true;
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

absl::StatusOr<std::optional<PasswordToSet>> ReadPasswordToSet(const PasswordSource& source) {
  ASSIGN_OR_RETURN(std::optional<std::string> text, ReadPassword(source));
  if (!text) return std::nullopt;
  PasswordToSet password{.text = *std::move(text)};
  const bool is_input = source.file == "-";
  if (is_input && isatty(STDIN_FILENO) == 1) return password;
  std::string_view flaw =
      source.file.empty() ? FlawOfLines(password.text) : FlawOfSavedText(password.text);
  if (is_input && HasMoreTextOnStandardInput()) flaw = "is followed by more lines";
  if (flaw.empty()) return password;
  const std::string name = is_input ? "standard input" : source.file;
  password.flaw =
      InvalidArgumentError("the password from {} {}; leave only the password there, on one line",
                           name.empty() ? source.variable : name, flaw);
  return password;
}

}  // namespace nokv::daemon
