#include "gateway/acl/user_edit.h"

#include "gateway/acl/rules.h"
#include "gateway/text/words.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::acl {
namespace {

constexpr std::string_view kHexDigits = "0123456789abcdef";
constexpr std::string_view kSelectorFlags =
    "allchannels allcommands alldbs allkeys nocommands resetchannels resetdbs resetkeys";

bool StartsWithOneOf(std::string_view word, std::string_view bytes) {
  return !word.empty() && bytes.find(word[0]) != std::string_view::npos;
}

bool IsAboutPassword(std::string_view word) { return StartsWithOneOf(word, "><#!"); }

// An unknown word may be a password whose `>` is missing, so only rules are shown.
std::string_view ShownRule(std::string_view rule) {
  for (const std::string_view word : SplitAtSpaces(rule.substr(rule.starts_with('(') ? 1 : 0))) {
    const std::string name = command::Lowered(word.substr(0, word.find_last_not_of(')') + 1));
    const bool is_rule = StartsWithOneOf(word, "+-~%&") || name.starts_with("db=") ||
                         command::HasWord(kSelectorFlags, name);
    if (!is_rule && word != ")") return "(redacted)";
  }
  return rule.substr(0, rule.find('\0'));
}

// Joins the words from one with an opening parenthesis to one with a closing one.
absl::StatusOr<std::vector<std::string>> JoinSelectors(std::span<const std::string> words) {
  std::vector<std::string> rules;
  const std::string* opening = nullptr;
  for (const std::string& word : words) {
    if (opening != nullptr) {
      rules.back() += ' ' + word;
    } else {
      rules.push_back(word);
      if (word.starts_with('(')) opening = &word;
    }
    if (word.ends_with(')')) opening = nullptr;
  }
  if (opening == nullptr) return rules;
  return InvalidArgumentError("Unmatched parenthesis in acl selector starting at '{}'.",
                              ShownRule(*opening));
}

absl::StatusOr<users::PasswordDigest> ParseDigest(std::string_view hex) {
  users::PasswordDigest digest;
  if (hex.size() != 2 * digest.bytes.size() ||
      hex.find_first_not_of(kHexDigits) != std::string_view::npos) {
    return InvalidArgumentError(
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
        "characters");
  }
  for (size_t i = 0; i < digest.bytes.size(); ++i) {
    digest.bytes[i] =
        static_cast<uint8_t>(16 * kHexDigits.find(hex[2 * i]) + kHexDigits.find(hex[2 * i + 1]));
  }
  return digest;
}

class UserEditor {
 public:
  UserEditor(const Catalog& catalog, users::User user, Rules rules, const HashFunction& hash)
      : catalog_(catalog), user_(std::move(user)), rules_(std::move(rules)), hash_(hash) {}

  absl::Status Apply(std::string_view rule) {
    if (rule.empty() || ApplyFlag(command::Lowered(rule))) return absl::OkStatus();
    if (IsAboutPassword(rule)) return ApplyPassword(rule[0], rule.substr(1));
    if (!rule.starts_with('(')) return rules_.selectors[0].Apply(rule);
    Selector& selector = rules_.selectors.emplace_back(catalog_);
    for (const std::string_view word : SplitAtSpaces(rule.substr(1, rule.size() - 2))) {
      RETURN_IF_ERROR(selector.Apply(word));
    }
    return absl::OkStatus();
  }

  users::User Finish() {
    user_.redis_rules = EncodeRules(rules_);
    return std::move(user_);
  }

 private:
  bool ApplyFlag(const std::string& flag) {
    if (flag == "on" || flag == "off") {
      user_.is_enabled = flag == "on";
    } else if (flag == "nopass" || flag == "resetpass") {
      user_.needs_no_password = flag == "nopass";
      user_.passwords.hashes.clear();  // The salt stays: a new one would disconnect the clients.
    } else if (flag == kSanitizes || flag == kSkipsSanitizing) {
      rules_.payload_flag = flag == kSanitizes ? kSanitizes : kSkipsSanitizing;
    } else if (flag == "clearselectors") {
      ClearSelectors();
    } else if (flag == "reset") {
      ClearSelectors();
      rules_ = Rules(catalog_);
      rules_.payload_flag = kSanitizes;
      user_.is_enabled = user_.needs_no_password = false;
      user_.passwords.hashes.clear();
    } else {
      return false;
    }
    return true;
  }

  // Redis's clients see grants and administration as selectors.
  void ClearSelectors() {
    rules_.selectors.erase(rules_.selectors.begin() + 1, rules_.selectors.end());
    user_.grants.clear();
    user_.is_administrator = false;
  }

  absl::Status ApplyPassword(char sign, std::string_view text) {
    users::PasswordDigest digest = users::DigestOf(text);
    if (sign == '#' || sign == '!') {
      ASSIGN_OR_RETURN(digest, ParseDigest(text));
    }
    users::Passwords& passwords = user_.passwords;
    if (sign == '>' || sign == '#') {
      if (passwords.salt.empty()) passwords.salt = users::NewSalt();
      ASSIGN_OR_RETURN(const users::PasswordHash hash, hash_(passwords, digest));
      if (!users::HasHash(passwords, hash)) passwords.hashes.push_back(hash);
      user_.needs_no_password = false;
      return absl::OkStatus();
    }
    // ACL GETUSER shows the salted hash.
    if (sign == '!' && std::erase(passwords.hashes, digest.bytes) > 0) return absl::OkStatus();
    if (!passwords.hashes.empty()) {
      ASSIGN_OR_RETURN(const users::PasswordHash hash, hash_(passwords, digest));
      if (std::erase(passwords.hashes, hash) > 0) return absl::OkStatus();
    }
    return InvalidArgumentError(
        "The password you are trying to remove from the user does not exist");
  }

  const Catalog& catalog_;
  users::User user_;
  Rules rules_;
  const HashFunction& hash_;
};

}  // namespace

users::User ImplicitDefaultUser() {
  return {
      .name = std::string(kDefaultUser), .needs_no_password = true, .redis_rules = "~* &* +@all"};
}

absl::StatusOr<users::User> EditUser(const Catalog& catalog, users::User user,
                                     std::span<const std::string> words, const HashFunction& hash) {
  ASSIGN_OR_RETURN(const std::vector<std::string> rules, JoinSelectors(words));
  if (std::cmp_greater(std::count_if(rules.begin(), rules.end(), IsAboutPassword),
                       kPasswordWordsMax)) {
    return InvalidArgumentError("NoKV: one call can add or remove at most {} passwords",
                                kPasswordWordsMax);
  }
  const bool resets = !rules.empty() && command::IsWord(rules[0], "reset");
  absl::StatusOr<Rules> stored = DecodeRules(catalog, resets ? "" : user.redis_rules);
  if (!stored.ok()) {
    return InvalidArgumentError(
        "NoKV: the rules of user {} can't be read: {}; use a newer gateway, or begin with `reset`",
        users::Quoted(user.name), StdView(stored.status().message()));
  }
  UserEditor editor(catalog, std::move(user), *std::move(stored), hash);
  for (const std::string& rule : rules) {
    absl::Status status = editor.Apply(rule);
    if (status.ok()) continue;
    if (!absl::IsInvalidArgument(status)) return status;
    return InvalidArgumentError("Error in ACL SETUSER modifier '{}': {}", ShownRule(rule),
                                StdView(status.message()));
  }
  return editor.Finish();
}

std::string ToHex(std::span<const uint8_t> bytes) {
  std::string hex;
  for (const uint8_t byte : bytes) {
    hex += kHexDigits[byte / 16];
    hex += kHexDigits[byte % 16];
  }
  return hex;
}

}  // namespace nokv::acl
