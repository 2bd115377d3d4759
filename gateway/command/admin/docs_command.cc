// COMMAND DOCS: describes the commands for redis-cli and other tools.
#include "gateway/command/admin/argument_syntax.h"
#include "gateway/command/endpoints.h"
#include "gateway/command/handlers.h"

#include <string_view>
#include <vector>

namespace nokv::command {
namespace {

std::string_view GroupName(Group group) {
  switch (group) {
    case Group::kBitmap:
      return "bitmap";
    case Group::kCluster:
      return "cluster";
    case Group::kConnection:
      return "connection";
    case Group::kGeneric:
      return "generic";
    case Group::kGeo:
      return "geo";
    case Group::kHash:
      return "hash";
    case Group::kHyperLogLog:
      return "hyperloglog";
    case Group::kList:
      return "list";
    case Group::kPubSub:
      return "pubsub";
    case Group::kScripting:
      return "scripting";
    case Group::kSentinel:
      return "sentinel";
    case Group::kServer:
      return "server";
    case Group::kSet:
      return "set";
    case Group::kSortedSet:
      return "sorted-set";
    case Group::kStream:
      return "stream";
    case Group::kString:
      return "string";
    case Group::kTransactions:
      return "transactions";
  }
  return "";
}

void DocumentArguments(const std::vector<Argument>& arguments, resp::Writer& reply) {
  reply.Array(arguments.size());
  for (const Argument& argument : arguments) {
    std::vector<std::string_view> flags;
    if (argument.is_optional) flags.push_back("optional");
    if (argument.is_repeated) flags.push_back("multiple");
    if (argument.repeats_token) flags.push_back("multiple_token");
    const bool is_key = argument.key_spec >= 0;
    reply.Map(2 + (is_key ? 1 : 0) + (argument.token ? 1 : 0) + (flags.empty() ? 0 : 1) +
              (argument.arguments.empty() ? 0 : 1));
    reply.Bulk("name");
    reply.Bulk(argument.name);
    reply.Bulk("type");
    reply.Bulk(argument.type);
    if (is_key) {
      reply.Bulk("key_spec_index");
      reply.Integer(argument.key_spec);
    }
    if (argument.token) {
      reply.Bulk("token");
      reply.Bulk(*argument.token);
    }
    if (!flags.empty()) {
      reply.Bulk("flags");
      reply.Set(flags.size());
      for (const std::string_view flag : flags) reply.Simple(flag);
    }
    if (argument.arguments.empty()) continue;
    reply.Bulk("arguments");
    DocumentArguments(argument.arguments, reply);
  }
}

void DocumentCommand(const Command& command, Call& call) {
  resp::Writer& reply = call.reply;
  reply.Bulk(command.name);
  const std::vector<Argument> arguments = ArgumentsOf(command.name);
  reply.Map(3 + (arguments.empty() ? 0 : 1) + (command.subcommands.empty() ? 0 : 1));
  reply.Bulk("summary");
  reply.Bulk(command.summary);
  reply.Bulk("since");
  reply.Bulk(command.since);
  reply.Bulk("group");
  // Redis puts WAIT and WAITAOF into the group "generic" here.
  reply.Bulk(command.name.starts_with("wait") ? "generic" : GroupName(command.group));
  if (!arguments.empty()) {
    reply.Bulk("arguments");
    DocumentArguments(arguments, reply);
  }
  if (command.subcommands.empty()) return;
  reply.Bulk("subcommands");
  const std::vector<const Command*> subcommands = OfferedAmong(call.session, command.subcommands);
  reply.Map(subcommands.size());
  for (const Command* const subcommand : subcommands) DocumentCommand(*subcommand, call);
}

}  // namespace

absl::Status CommandDocs(Call& call) {
  std::vector<const Command*> commands;
  if (call.arguments.size() == 2) {
    for (const Command& command : Table()) commands.push_back(&command);
  }
  for (const std::string_view name : call.arguments.subspan(2)) {
    if (const Command* command = FindByFullName(name)) commands.push_back(command);
  }
  std::erase_if(commands, [&](const Command* one) { return !IsOffered(call.session, *one); });
  call.reply.Map(commands.size());
  for (const Command* command : commands) DocumentCommand(*command, call);
  return absl::OkStatus();
}

}  // namespace nokv::command
