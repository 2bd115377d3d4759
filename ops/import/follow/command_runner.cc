#include "ops/import/follow/command_runner.h"

#include "gateway/resp/writer.h"
#include "gateway/text/words.h"

namespace nokv::backup {

const command::Command* CommandOf(Words words) {
  const command::Command* const named = command::FindCommand(words[0]);
  if (named == nullptr || named->subcommands.empty() || words.size() == 1) return named;
  return command::FindSubcommand(*named, words[1]);
}

CommandRunner::CommandRunner(backend::EmbeddedBackend& backend, Clock& clock)
    : backend_(backend), host_(clock, backend) {
  session_.is_authenticated = true;
}

void CommandRunner::Use(backend::Keyspace& keyspace, int database) {
  keyspace_ = &keyspace;
  session_.database = database;
}

absl::Status CommandRunner::Run(Words words, uint64_t time_ms) {
  reply_.clear();
  resp::Writer reply(&reply_, resp::Protocol::kResp2);
  command::Call call{.arguments = words,
                     .named = command::FindCommand(words[0]),
                     .database = session_.database,
                     .is_authenticated = true,
                     .is_executed = true,  // So it never waits, and does all of its work at once.
                     .session = session_,
                     .host = host_,
                     .keyspace = *keyspace_,
                     .reply = reply};
  backend_.set_shown_time_ms(time_ms);
  absl::Status status = command::Dispatch(call);
  backend_.set_shown_time_ms(0);
  if (status.ok() && call.has_broken_tie) {
    return UnimplementedError("results of {} with ties, which the source may break in another way",
                              command::Uppered(words[0]));
  }
  if (!status.ok() || !reply_.starts_with('-')) return status;
  return InvalidArgumentError("{}", std::string_view(reply_).substr(1, reply_.find('\r') - 1));
}

absl::StatusOr<const backend::Object*> CommandRunner::Find(std::string_view key,
                                                           backend::ObjectType type) {
  ASSIGN_OR_RETURN(const backend::Object* const object, keyspace_->Find(database(), key));
  if (object == nullptr || object->type == type) return object;
  return InvalidArgumentError("{}", command::kWrongType);
}

}  // namespace nokv::backup
