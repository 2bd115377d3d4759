#include "gateway/acl/selector.h"

#include "gateway/text/words.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace nokv::acl {
namespace {

using command::IsWord;

constexpr size_t kFirstArgumentsMax = 1000;  // For each command.
constexpr size_t kCommandRulesMax = 1000;

absl::Status BadSyntax() { return InvalidArgumentError("Syntax error"); }

absl::Status UnknownName() {
  return InvalidArgumentError("Unknown command or category name in ACL");
}

bool HasSpace(std::string_view text) { return text.find_first_of(kSpaces) != std::string::npos; }

bool IsSameWord(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return command::ToLower(x) == command::ToLower(y); });
}

std::string RuleOf(const Patterns::Pattern& keys) {
  if (keys.rights == kReadAndWrite) return "~" + keys.glob;
  return (keys.rights == kRead ? "%R~" : "%W~") + keys.glob;
}

// Returns the category that covers `left` best. Most of its commands must be in `left`. The one
// with the fewest exceptions wins, and among those the largest.
std::optional<size_t> BestCategory(const Catalog& catalog, const CommandSet& left) {
  std::optional<size_t> best;
  size_t best_exceptions = SIZE_MAX;
  size_t best_covered = 0;
  for (size_t category = 0; category < kCategories.size(); ++category) {
    const CommandSet members = catalog.MembersOf(category) & catalog.in_redis();
    const size_t covered = (members & left).count();
    const size_t exceptions = members.count() - covered;
    const bool is_better =
        exceptions < best_exceptions || (exceptions == best_exceptions && covered > best_covered);
    if (covered <= exceptions || !is_better) continue;
    best = category;
    best_exceptions = exceptions;
    best_covered = covered;
  }
  return best;
}

}  // namespace

std::vector<std::string_view> SplitAtSpaces(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const size_t size = std::min(text.find_first_of(kSpaces), text.size());
    if (size > 0) words.push_back(text.substr(0, size));
    text.remove_prefix(std::min(size + 1, text.size()));
  }
  return words;
}

void AppendWord(std::string_view word, std::string& text) {
  if (!text.empty()) text += ' ';
  text += word;
}

void Patterns::Add(std::string_view glob, Rights rights) {
  const auto [found, is_new] = places_.try_emplace(std::string(glob), list_.size());
  if (is_new) {
    const bool is_prefix = glob.ends_with('*') && glob.find_first_of("*?[\\") == glob.size() - 1;
    list_.push_back({.glob = std::string(glob), .is_prefix = is_prefix});
  }
  list_[found->second].rights |= rights;
}

bool Patterns::Match(std::string_view text, Rights rights) const {
  return std::any_of(list_.begin(), list_.end(), [&](const Pattern& pattern) {
    if ((pattern.rights & rights) != rights) return false;
    const std::string_view glob = pattern.glob;
    return pattern.is_prefix ? text.starts_with(glob.substr(0, glob.size() - 1))
                             : command::GlobMatches(glob, text);
  });
}

bool Patterns::Has(std::string_view glob, Rights rights) const {
  const auto found = places_.find(glob);
  return found != places_.end() && (list_[found->second].rights & rights) == rights;
}

bool Patterns::Covers(std::string_view glob) const {
  return std::any_of(list_.begin(), list_.end(), [&](const Pattern& pattern) {
    const std::string_view wider = pattern.glob;
    return wider.ends_with('*') && glob.starts_with(wider.substr(0, wider.size() - 1));
  });
}

absl::Status Selector::Apply(std::string_view rule) {
  if (IsWord(rule, "allkeys") || rule == "~*" || IsWord(rule, "resetkeys")) {
    has_all_keys_ = !IsWord(rule, "resetkeys");
    keys_ = {};
    return absl::OkStatus();
  }
  if (IsWord(rule, "allchannels") || rule == "&*" || IsWord(rule, "resetchannels")) {
    has_all_channels_ = !IsWord(rule, "resetchannels");
    channels_ = {};
    return absl::OkStatus();
  }
  if (IsWord(rule, "alldbs") || IsWord(rule, "resetdbs")) {
    databases_ = IsWord(rule, "alldbs") ? kAllDatabases : 0;
    return absl::OkStatus();
  }
  if (IsWord(rule.substr(0, 3), "db=")) return ApplyDatabases(rule.substr(3));
  if (IsWord(rule, "allcommands")) return ApplyCommands("@all", true);
  if (IsWord(rule, "nocommands")) return ApplyCommands("@all", false);
  if (rule.starts_with('~') || rule.starts_with('%')) return ApplyKeys(rule);
  if (rule.starts_with('&')) return ApplyChannels(rule.substr(1));
  if (rule.starts_with('+') || rule.starts_with('-')) {
    return ApplyCommands(rule.substr(1), rule[0] == '+');
  }
  return BadSyntax();
}

absl::Status Selector::ApplyKeys(std::string_view rule) {
  if (has_all_keys_) {
    return InvalidArgumentError(
        "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not "
        "have any effect. Try 'resetkeys' to start with an empty list of patterns");
  }
  const size_t tilde = std::min(rule.find('~'), rule.size());
  Rights rights = tilde == 0 ? kReadAndWrite : 0;
  for (size_t i = 1; i < tilde; ++i) {
    const char letter = command::ToLower(rule[i]);
    const Rights right = letter == 'r' ? kRead : kWrite;
    if ((letter != 'r' && letter != 'w') || (rights & right) != 0) return BadSyntax();
    rights |= right;
  }
  const std::string_view glob = rule.substr(std::min(tilde + 1, rule.size()));
  if (rights == 0 || HasSpace(glob)) return BadSyntax();
  keys_.Add(glob, rights);
  return absl::OkStatus();
}

absl::Status Selector::ApplyChannels(std::string_view glob) {
  if (has_all_channels_) {
    return InvalidArgumentError(
        "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does "
        "not have any effect. Try 'resetchannels' to start with an empty list of channels");
  }
  if (HasSpace(glob)) return BadSyntax();
  AddChannels(glob);
  return absl::OkStatus();
}

void Selector::AddChannels(std::string_view glob) {
  has_all_channels_ |= glob == "*";
  if (!has_all_channels_) channels_.Add(glob, 0);
}

absl::Status Selector::ApplyDatabases(std::string_view numbers) {
  databases_ = 0;
  const char* const end = numbers.data() + numbers.size();
  for (const char* at = numbers.data();; ++at) {
    uint32_t number = 0;
    const std::from_chars_result read = std::from_chars(at, end, number);
    at = read.ptr;
    if (read.ec != std::errc() || (at != end && *at != ',')) return BadSyntax();
    databases_ |= DatabaseBit(number);
    if (at == end) return absl::OkStatus();
  }
}

absl::Status Selector::ApplyCommands(std::string_view name, bool allows) {
  const std::string lowered = command::Lowered(name);
  bool is_kept = true;
  if (lowered == "@all") {
    allows_new_commands_ = allows;
    Change(catalog_->all(), allows);
    command_rules_.clear();
    is_kept = false;
  } else if (const auto category = FindCategory(name.starts_with('@') ? name.substr(1) : "")) {
    Change(catalog_->MembersOf(*category), allows);
  } else if (const std::optional<size_t> place = catalog_->Find(name)) {
    Change(catalog_->FamilyOf(*place), allows);
  } else if (!name.empty() && !HasSpace(name) && IsForeignName(lowered)) {
    is_kept = !allows;  // A denial must hold if a later version has the command.
  } else {
    const size_t bar = name.rfind('|');
    if (!allows || bar == std::string_view::npos) return UnknownName();
    return AllowFirstArgument(name.substr(0, bar), name.substr(bar + 1));
  }
  std::erase_if(command_rules_, [&](std::string_view rule) { return rule.substr(1) == lowered; });
  if (is_kept) command_rules_.push_back(fmt::format("{}{}", allows ? '+' : '-', lowered));
  if (withheld_.any()) WithholdNewerCommands();
  if (command_rules_.size() <= kCommandRulesMax) return absl::OkStatus();
  return InvalidArgumentError("A selector can name at most {} commands", kCommandRulesMax);
}

// Returns the newer commands that only a category allows, and whose equivalents are not all
// allowed.
CommandSet Selector::CommandsBeyondOlderOnes() const {
  CommandSet beyond;
  for (const auto& [place, older] : catalog_->equivalents()) {
    beyond[place] = commands_[place] && (older & ~commands_).any() &&
                    std::count(command_rules_.begin(), command_rules_.end(),
                               fmt::format("+{}", catalog_->NameOf(place))) == 0;
  }
  return beyond;
}

absl::Status Selector::AllowFirstArgument(std::string_view name, std::string_view argument) {
  const std::optional<size_t> place = catalog_->Find(name);
  if (!place) return UnknownName();
  if (name.find('|') != std::string_view::npos) {
    return InvalidArgumentError("Allowing first-arg of a subcommand is not supported");
  }
  if (argument.empty() || HasSpace(argument)) return BadSyntax();
  if (catalog_->FamilyOf(*place).count() > 1) return UnknownName();
  std::vector<std::string>& arguments = first_arguments_[*place];
  const auto is_same = [&](const std::string& other) { return IsSameWord(other, argument); };
  if (std::any_of(arguments.begin(), arguments.end(), is_same)) return absl::OkStatus();
  if (arguments.size() == kFirstArgumentsMax) {
    return InvalidArgumentError("A command can have at most {} first arguments",
                                kFirstArgumentsMax);
  }
  arguments.emplace_back(argument);
  return absl::OkStatus();
}

void Selector::Change(const CommandSet& commands, bool allows) {
  commands_ = allows ? commands_ | commands : commands_ & ~commands;
  std::erase_if(first_arguments_, [&](const auto& entry) { return commands[entry.first]; });
}

bool Selector::AllowsCommand(const Request& request) const {
  if (commands_[request.command]) return !withheld_[request.command];
  if (catalog_->always_allowed()[request.command]) return true;
  const auto found = first_arguments_.find(request.command);
  if (found == first_arguments_.end() || request.words.size() < 2) return false;
  return std::any_of(found->second.begin(), found->second.end(), [&](const std::string& argument) {
    return IsSameWord(argument, request.words[1]);
  });
}

bool Selector::AllowsChannel(std::string_view name, bool is_pattern) const {
  if (has_all_channels_) return true;
  if (!is_pattern) return channels_.Match(name, 0);
  return channels_.Has(name, 0) || (is_granted_ && channels_.Covers(name));
}

std::optional<Denial> Selector::Check(const Request& request) const {
  if (!AllowsCommand(request)) return Denial{.reason = Reason::kCommand};
  if ((request.databases & ~databases_) != 0) return Denial{.reason = Reason::kDatabase};
  for (const KeyUse& key : request.keys) {
    if (has_all_keys_ || keys_.Match(request.words[key.word], key.rights)) continue;
    return Denial{.reason = Reason::kKey, .word = key.word};
  }
  for (size_t i = 1; i <= request.channels; ++i) {
    if (AllowsChannel(request.words[i], request.has_channel_patterns)) continue;
    return Denial{.reason = Reason::kChannel, .word = i};
  }
  return std::nullopt;
}

bool Selector::allows_everything() const {
  return has_all_keys_ && has_all_channels_ && databases_ == kAllDatabases &&
         commands_ == catalog_->all();
}

// As Redis 7.0 does, this derives the rules from the allowed commands: first the categories that
// fit, then each command that still differs.
std::string Selector::DescribeCommands() const {
  const bool adds = !allows_new_commands_;
  std::string text = adds ? "-@all" : "+@all";
  CommandSet described = adds ? CommandSet() : catalog_->all();
  const auto append = [&](bool allows, std::string_view name, const CommandSet& commands) {
    AppendWord(allows ? "+" : "-", text);
    text += name;
    described = allows ? described | commands : described & ~commands;
  };
  const CommandSet allowed = commands_ & ~withheld_;
  CommandSet left = allowed ^ described;
  while (const std::optional<size_t> category = BestCategory(*catalog_, left)) {
    const CommandSet& members = catalog_->MembersOf(*category);
    append(adds, fmt::format("@{}", kCategories[*category]), members);
    left &= ~members;
  }
  for (const std::string_view rule : command_rules_) {
    if (!catalog_->Find(rule.substr(1)) && IsForeignName(rule.substr(1))) AppendWord(rule, text);
  }
  if (described == allowed && first_arguments_.empty()) return text;
  for (const size_t place : catalog_->alphabetical_places()) {
    const std::string_view name = catalog_->NameOf(place);
    const bool allows = allowed[place];
    if (described.test(place) != allows) append(allows, name, catalog_->FamilyOf(place));
    AppendFirstArguments(place, text);
  }
  return text;
}

void Selector::AppendFirstArguments(size_t place, std::string& text) const {
  const auto found = first_arguments_.find(place);
  if (commands_[place] || found == first_arguments_.end()) return;
  for (const std::string& argument : found->second) {
    AppendWord(fmt::format("+{}|{}", catalog_->NameOf(place), argument), text);
  }
}

std::string Selector::DescribeDatabases() const {
  if (databases_ == kAllDatabases) return {};
  std::string text;
  for (int number = 0; DatabaseBit(number) != 0; ++number) {
    if ((databases_ & DatabaseBit(number)) == 0) continue;
    text += fmt::format("{}{}", text.empty() ? "db=" : ",", number);
  }
  return text.empty() ? "resetdbs" : text;
}

std::string Selector::DescribeKeys() const {
  std::string text = has_all_keys_ ? "~*" : "";
  for (const Patterns::Pattern& pattern : keys_.list()) AppendWord(RuleOf(pattern), text);
  return text;
}

std::string Selector::DescribeChannels() const {
  if (has_all_channels_) return "&*";
  std::string text;
  for (const Patterns::Pattern& pattern : channels_.list()) AppendWord("&" + pattern.glob, text);
  return text;
}

std::string Selector::DescribeWith(std::string keys, std::string_view commands) const {
  std::string text = std::move(keys);
  if (!has_all_channels_) AppendWord("resetchannels", text);
  const std::string channels = DescribeChannels();
  if (!channels.empty()) AppendWord(channels, text);
  if (databases_ != kAllDatabases) AppendWord(DescribeDatabases(), text);
  AppendWord(commands, text);
  return text;
}

std::string Selector::Describe() const { return DescribeWith(DescribeKeys(), DescribeCommands()); }

std::string Selector::Encode() const {
  std::string keys = has_all_keys_ ? "~*" : "";
  for (const Patterns::Pattern& pattern : keys_.list()) {
    const std::string rule = RuleOf(pattern);
    AppendWord(rule == "~*" ? "%RW~*" : rule, keys);  // No pattern may follow `~*`.
  }
  std::string commands = allows_new_commands_ ? "+@all" : "-@all";
  if (withheld_ != CommandsBeyondOlderOnes()) {
    commands = allows_new_commands_ ? "allcommands" : "nocommands";
  }
  for (const std::string& rule : command_rules_) AppendWord(rule, commands);
  for (const auto& [place, arguments] : first_arguments_) AppendFirstArguments(place, commands);
  return DescribeWith(std::move(keys), commands);
}

}  // namespace nokv::acl
