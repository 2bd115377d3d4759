// COMMAND: shows the command table to clients.
#include "gateway/command/access/command_catalog.h"
#include "gateway/command/admin/command_tips.h"
#include "gateway/command/arguments.h"
#include "gateway/command/endpoints.h"
#include "gateway/command/handlers.h"
#include "gateway/command/key_specs.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

// The names of the flags in COMMAND INFO, in the same order as in Redis.
constexpr std::array<std::pair<uint32_t, std::string_view>, 19> kFlagNames = {{
    {kWrite, "write"},
    {kReadOnly, "readonly"},
    {kDenyOom, "denyoom"},
    {kAdmin, "admin"},
    {Flags::kPubSub, "pubsub"},
    {kNoScript, "noscript"},
    {kBlocking, "blocking"},
    {kLoading, "loading"},
    {kStale, "stale"},
    {kSkipMonitor, "skip_monitor"},
    {kSkipSlowlog, "skip_slowlog"},
    {kAsking, "asking"},
    {kFast, "fast"},
    {kNoAuth, "no_auth"},
    {kNoMandatoryKeys, "no_mandatory_keys"},
    {kNoAsyncLoading, "no_async_loading"},
    {kNoMulti, "no_multi"},
    {kMovableKeys, "movablekeys"},
    {kAllowBusy, "allow_busy"},
}};

void AddNames(const std::vector<std::string_view>& names, resp::Writer& reply) {
  reply.Set(names.size());
  for (const std::string_view name : names) reply.Simple(name);
}

// Replies with a map: the type of a key search, and its numbers.
void DescribeSearch(std::string_view type,
                    std::initializer_list<std::pair<std::string_view, int64_t>> numbers,
                    resp::Writer& reply) {
  reply.Map(2);
  reply.Bulk("type");
  reply.Bulk(type);
  reply.Bulk("spec");
  reply.Map(numbers.size());
  for (const auto& [name, number] : numbers) {
    reply.Bulk(name);
    reply.Integer(number);
  }
}

void DescribeKeys(const KeySpec& spec, resp::Writer& reply) {
  reply.Map(3);
  reply.Bulk("flags");
  AddNames(NamesOfKeyFlags(spec.flags), reply);
  reply.Bulk("begin_search");
  if (spec.kind == KeySpec::Kind::kAnywhere) {
    DescribeSearch("unknown", {}, reply);
  } else if (spec.keyword.empty()) {
    DescribeSearch("index", {{"index", spec.start}}, reply);
  } else {
    reply.Map(2);
    reply.Bulk("type");
    reply.Bulk("keyword");
    reply.Bulk("spec");
    reply.Map(2);
    reply.Bulk("keyword");
    reply.Bulk(spec.keyword);
    reply.Bulk("startfrom");
    reply.Integer(spec.start);
  }
  reply.Bulk("find_keys");
  if (spec.kind == KeySpec::Kind::kAnywhere) {
    DescribeSearch("unknown", {}, reply);
  } else if (spec.kind == KeySpec::Kind::kCounted) {
    DescribeSearch("keynum", {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", spec.step}}, reply);
  } else {
    DescribeSearch("range", {{"lastkey", spec.last}, {"keystep", spec.step}, {"limit", spec.limit}},
                   reply);
  }
}

void DescribeCommand(const Command& command, Call& call) {
  resp::Writer& reply = call.reply;
  reply.Array(10);
  reply.Bulk(command.name);
  reply.Integer(command.arity);

  std::vector<std::string_view> flags;
  for (const auto& [flag, name] : kFlagNames) {
    if ((command.flags & flag) != 0) flags.push_back(name);
  }
  AddNames(flags, reply);
  const std::span<const KeySpec> specs = KeySpecsOf(command.name);
  if (command.group == Group::kPubSub && !specs.empty()) {
    // In COMMAND INFO, Redis treats shard channels as keys.
    reply.Integer(specs[0].start);
    reply.Integer(specs[0].last < 0 ? specs[0].last : specs[0].start);
    reply.Integer(specs[0].step);
  } else {
    reply.Integer(command.first_key);
    reply.Integer(command.last_key);
    reply.Integer(command.key_step);
  }

  AddNames(CategoriesOf(command), reply);
  const std::vector<std::string_view> tips = TipsOf(command.name);
  reply.Set(tips.size());
  for (const std::string_view tip : tips) reply.Bulk(tip);
  reply.Set(specs.size());
  for (const KeySpec& spec : specs) DescribeKeys(spec, reply);
  const std::vector<const Command*> subcommands = OfferedAmong(call.session, command.subcommands);
  subcommands.empty() ? reply.Set(0) : reply.Array(subcommands.size());
  for (const Command* const subcommand : subcommands) DescribeCommand(*subcommand, call);
}

}  // namespace

absl::Status Help(Call& call) {
  const Command& command = *call.named;
  std::vector<std::string> lines = {fmt::format(
      "{} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:", Uppered(command.name))};
  const auto add = [&lines](std::string head, std::string_view summary) {
    lines.push_back(std::move(head));
    lines.push_back(fmt::format("    {}.", summary));
  };
  if (command.handler != nullptr) add("(no subcommand)", command.summary);
  for (const Command& subcommand : command.subcommands) {
    if (!IsOffered(call.session, subcommand)) continue;
    const std::string name = Uppered(subcommand.name.substr(command.name.size() + 1));
    add(subcommand.usage.empty() ? name : fmt::format("{} {}", name, subcommand.usage),
        subcommand.summary);
  }
  call.reply.Array(lines.size());
  for (const std::string& line : lines) call.reply.Simple(line);
  return absl::OkStatus();
}

absl::Status CommandAll(Call& call) {
  const std::vector<const Command*> commands = OfferedAmong(call.session, Table());
  call.reply.Array(commands.size());
  for (const Command* const command : commands) DescribeCommand(*command, call);
  return absl::OkStatus();
}

absl::Status CommandCount(Call& call) {
  call.reply.Integer(static_cast<int64_t>(OfferedAmong(call.session, Table()).size()));
  return absl::OkStatus();
}

absl::Status CommandInfo(Call& call) {
  const auto names = call.arguments.subspan(2);
  if (names.empty()) return CommandAll(call);
  call.reply.Array(names.size());
  for (const std::string_view name : names) {
    const Command* command = FindByFullName(name);
    if (command == nullptr || !IsOffered(call.session, *command)) {
      call.reply.Null();
    } else {
      DescribeCommand(*command, call);
    }
  }
  return absl::OkStatus();
}

absl::Status CommandList(Call& call) {
  const auto& arguments = call.arguments;
  std::string_view pattern = "*";
  std::string category;
  if (arguments.size() == 5 && IsWord(arguments[2], "filterby")) {
    if (IsWord(arguments[3], "pattern")) {
      pattern = arguments[4];
    } else if (IsWord(arguments[3], "aclcat")) {
      category = "@" + Lowered(arguments[4]);
    } else if (IsWord(arguments[3], "module")) {
      pattern = "";  // There are no modules.
    } else {
      call.reply.Error(kSyntaxError);
      return absl::OkStatus();
    }
  } else if (arguments.size() != 2) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  std::vector<std::string_view> names;
  for (const Command* const command : AllCommands()) {
    bool is_wanted = GlobMatches(pattern, command->name, {.ignores_case = true});
    if (!category.empty()) {
      const std::vector<std::string_view> categories = CategoriesOf(*command);
      is_wanted = std::find(categories.begin(), categories.end(), category) != categories.end();
    }
    if (is_wanted && IsOffered(call.session, *command)) names.push_back(command->name);
  }
  call.reply.Array(names.size());
  for (const std::string_view name : names) call.reply.Bulk(name);
  return absl::OkStatus();
}

}  // namespace nokv::command
