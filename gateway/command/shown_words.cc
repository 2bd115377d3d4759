#include "gateway/command/shown_words.h"

#include "gateway/command/arguments.h"
#include "gateway/command/key_specs.h"

#include <algorithm>

namespace nokv::command {
namespace {

constexpr std::string_view kHidden = "(redacted)";

bool IsSecretSetting(std::string_view name) {
  return IsWord(name, "requirepass") || IsWord(name, "masterauth") || IsWord(name, "masteruser") ||
         IsWord(name, "tls-key-file-pass") || IsWord(name, "tls-client-key-file-pass");
}

// True for AUTH with a wrong, a missing or an extra letter.
bool ResemblesAuth(std::string_view name) {
  const std::string lowered = Lowered(name.substr(0, 16));
  if (lowered.find("auth") != std::string::npos) return true;
  const std::string_view letters = "auth";
  const auto is_there = [&](char letter) { return lowered.find(letter) != std::string::npos; };
  return name.size() <= 5 && std::count_if(letters.begin(), letters.end(), is_there) >= 3;
}

// `words` must have no passwords, so that the outline doesn't tell their lengths.
CommandOutline OutlineOf(const Command& command, std::span<const std::string_view> words) {
  constexpr size_t kKeysMax = 3;
  constexpr size_t kKeyBytesMax = 128;
  std::vector<bool> is_key(words.size());
  for (const FoundKey& key : FindKeys(command, words)) is_key[key.place] = true;
  CommandOutline outline{.name = command.name};
  const bool is_subcommand = command.name.find('|') != std::string_view::npos;
  for (size_t i = is_subcommand ? 2 : 1; i < words.size(); ++i) {
    if (!is_key[i]) {
      ++outline.other_arguments;
      outline.other_bytes += words[i].size();
    } else if (outline.first_keys.size() == kKeysMax) {
      ++outline.more_keys;
    } else {
      std::string& key = outline.first_keys.emplace_back(words[i].substr(0, kKeyBytesMax));
      if (words[i].size() > kKeyBytesMax) key += "...";
    }
  }
  return outline;
}

}  // namespace

std::vector<std::string_view> ShownArgumentsOfUnknown(std::span<const std::string_view> words) {
  constexpr size_t kWordsMax = 128;  // An error has room for fewer.
  std::vector<std::string_view> shown;
  bool hides = ResemblesAuth(words[0]) || IsWord(words[0], "setuser");
  for (const std::string_view word : words.subspan(1, std::min(words.size() - 1, kWordsMax))) {
    shown.push_back(hides ? kHidden : word);
    hides |= IsWord(word, "auth") || IsWord(word, "auth2") || IsWord(word, "setuser") ||
             IsSecretSetting(word);
  }
  return shown;
}

std::vector<std::string_view> ShownWords(std::span<const std::string_view> words) {
  std::vector<std::string_view> shown(words.begin(), words.end());
  const bool is_acl = IsWord(words[0], "acl") && words.size() > 3;
  if (IsWord(words[0], "auth") || IsWord(words[0], "nokv.follow")) {
    std::fill(shown.begin() + 1, shown.end(), kHidden);
  } else if (is_acl && IsWord(words[1], "setuser")) {
    std::fill(shown.begin() + 2, shown.end(), kHidden);
  } else if (is_acl && IsWord(words[1], "dryrun")) {
    std::fill(shown.begin() + 4, shown.end(), kHidden);  // The tried command may have a password.
  } else if (IsWord(words[0], "hello")) {
    for (size_t i = 2; i < words.size(); ++i) {
      if (!IsWord(words[i], "auth")) continue;
      for (size_t hidden = 0; hidden < 2 && i + 1 < words.size(); ++hidden) shown[++i] = kHidden;
    }
  } else if (IsWord(words[0], "migrate")) {
    for (size_t i = 6; i < words.size(); ++i) {
      size_t secrets = IsWord(words[i], "auth") ? 1 : IsWord(words[i], "auth2") ? 2 : 0;
      for (; secrets > 0 && i + 1 < words.size(); --secrets) shown[++i] = kHidden;
    }
  } else if (IsWord(words[0], "config") && words.size() > 3 && IsWord(words[1], "set")) {
    for (size_t i = 2; i + 1 < words.size(); i += 2) {
      if (IsSecretSetting(words[i])) shown[i + 1] = kHidden;
    }
  }
  return shown;
}

SlowCommand ShownSlowCommand(const Command& command, std::span<const std::string_view> words,
                             const Session& session) {
  const std::vector<std::string_view> shown = ShownWords(words);
  SlowCommand slow = DescribeSlow(shown, session);
  slow.outline = OutlineOf(command, shown);
  return slow;
}

}  // namespace nokv::command
