#include "lib/auth/access/command_access.h"

#include <catch2/catch.hpp>
#include <google/protobuf/text_format.h>

#include <memory>
#include <string>
#include <vector>

namespace nokv::access {
namespace {

template <typename Message>
Message FromText(const std::string& text) {
  Message message;
  REQUIRE(google::protobuf::TextFormat::ParseFromString(text, &message));
  return message;
}

// The user may read "r" and "b", and write "w" and "b".
users::Caller Alice() {
  return users::Caller::Of(std::make_shared<const users::Account>(
      users::User{.name = "alice",
                  .grants = {{.prefix = "r", .may_read = true},
                             {.prefix = "w", .may_write = true},
                             {.prefix = "b", .may_read = true, .may_write = true}}}));
}

TEST_CASE("a user may run commands on its own keys", "[access]") {
  for (const char* const text : {
           "get {key: 'r1'}",
           "get {key: 'w1' read_ts: 1}",
           "get {key: 'r1' unconfirmed_guard {key: 'b1'}}",
           "prewrite {primary_key: 'w' read_keys: 'r1' checks {key: 'r2'}}",
           "batch_get {keys: ['r1', 'b1']}",
           "scan {start_key: 'r' end_key: 's' reverse: true}",
           "prewrite {mutations {kind: MUTATION_KIND_PUT key: 'w1'} primary_key: 'b1'}",
           "prewrite {mutations {kind: MUTATION_KIND_ADD key: 'b1'} is_one_phase: true}",
           "commit {keys: 'w1' mutations_hash: 1}",
           "batch_rollback {keys: 'w1' primary_key: 'w1' mutations_hash: 1}",
           "resolve_lock {keys: 'w1' mutations_hash: 1}",
           "check_txn_status {primary_key: 'w1' must_end: true}",
           "txn_heart_beat {primary_key: 'w1' mutations_hash: 1}",
           "check_reads {keys: 'r1' ranges {start_key: 'b' end_key: 'c'}}",
           "changes {ranges {start_key: 'r' end_key: 's'}}",
           "take_turn {key: 'w1'}",
           "take_turn {writes {start_key: 'w' end_key: 'x'} reads {start_key: 'r1'}}",
           "end_turns {keys: 'w1'}",
           "settle_lock {key: 'r1'}",
           "settle_lock {key: 'w1'}",
       }) {
    CAPTURE(text);
    const auto command = FromText<kv::v1::Command>(text);
    CHECK(CheckCommand(Alice(), command).ok());
    CHECK(absl::IsUnauthenticated(CheckCommand(users::Caller(), command)));
  }
}

TEST_CASE("a user may run no command that reaches beyond its permissions", "[access]") {
  for (const char* const text : {
           "",
           "get {key: 'w1' read_ts: 2}",
           "get {key: 'x' read_ts: 1}",
           "get {key: 'w1' read_ts: 1 unconfirmed_guard {}}",
           "batch_get {keys: 'r1' unconfirmed_guard {key: 'w1'}}",
           "prewrite {primary_key: 'w' read_keys: 'w'}",
           "prewrite {primary_key: 'w' read_ranges {start_key: 'r' end_key: 'x'}}",
           "prewrite {primary_key: 'w' checks {key: 'w'}}",
           "prewrite {primary_key: 'w' mutations {kind: 1 key: 'w' was_read: true}}",
           "get {key: 'r1' context {may_use_system_keys: true}}",
           "get {key: 'r1' context {restore_id: 1}}",
           "batch_get {keys: ['r1', 'x']}",
           "changes {ranges {start_key: 'r'}}",
           "changes {ranges {start_key: 'w' end_key: 'x'} hint_only: true}",
           "scan {start_key: 'r'}",
           "scan {end_key: 's' reverse: true}",
           "scan {start_key: 'b' end_key: 's'}",
           "scan {start_key: 'x' end_key: 'x'}",
           "prewrite {mutations {kind: MUTATION_KIND_LOCK key: 'r1'} primary_key: 'w1'}",
           "prewrite {mutations {kind: MUTATION_KIND_PUT key: 'w1'} primary_key: 'r1'}",
           "prewrite {mutations {kind: MUTATION_KIND_PUT key: 'w1'}}",
           "prewrite {mutations {kind: MUTATION_KIND_ADD key: 'w1'} is_one_phase: true}",
           "prewrite {mutations {kind: MUTATION_KIND_CHECK_ABSENT key: 'w'} primary_key: 'w'}",
           "prewrite {mutations {kind: 1 key: 'w' must_be_absent: true} primary_key: 'w'}",
           "commit {keys: ['w1', 'r1'] mutations_hash: 1}",
           "commit {keys: 'w1'}",
           "batch_rollback {keys: 'w1' primary_key: 'x' mutations_hash: 1}",
           "batch_rollback {keys: 'w1'}",
           "resolve_lock {mutations_hash: 1}",
           "resolve_lock {keys: 'r1' mutations_hash: 1}",
           "check_txn_status {primary_key: 'r1'}",
           "check_txn_status {primary_key: 'b1' caller_start_ts: 5}",
           "txn_heart_beat {primary_key: 'r1' mutations_hash: 1}",
           "txn_heart_beat {primary_key: 'w1'}",
           "check_reads {keys: 'w1'}",
           "check_reads {ranges {start_key: 'b' end_key: 'd'}}",
           "check_reads {ranges {start_key: 'y' end_key: 'x'}}",
           "take_turn {key: 'r1'}",
           "take_turn {writes {start_key: 'r1'}}",
           "take_turn {writes {start_key: 'w' end_key: 'y'}}",
           "take_turn {reads {start_key: 'w1'}}",
           "take_turn {reads {start_key: 'r' end_key: 't'}}",
           "end_turns {keys: 'r1'}",
           "settle_lock {key: 'x'}",
           "scan_locks {start_key: 'b' end_key: 'c'}",
           "inspect_key {key: 'b1'}",
       }) {
    CAPTURE(text);
    const auto command = FromText<kv::v1::Command>(text);
    CHECK(absl::IsPermissionDenied(CheckCommand(Alice(), command)));
    CHECK(CheckCommand(users::Caller::Node(), command).ok());
  }
}

TEST_CASE("a reader of all keys may name no range that ends among the system's keys", "[access]") {
  const auto reader = users::Caller::Of(std::make_shared<const users::Account>(
      users::User{.name = "all", .grants = {{.prefix = "", .may_read = true}}}));
  const auto may = [&](const char* text) {
    return CheckCommand(reader, FromText<kv::v1::Command>(text)).ok();
  };
  CHECK(may("scan {}"));
  CHECK(may(R"(scan {end_key: '\xff'})"));
  CHECK_FALSE(may(R"(scan {end_key: '\xffv' reverse: true})"));
  CHECK(may(R"(check_reads {ranges {end_key: '\xff'}})"));
  CHECK_FALSE(may("check_reads {ranges {}}"));
  CHECK_FALSE(may(R"(check_reads {ranges {end_key: '\xffv'}})"));
}

TEST_CASE("only administrators and nodes can name another author", "[access][author]") {
  REQUIRE(AuthorOf("alice") == 0xabd806c97f0e00af);  // Records store this number.
  const auto admin = users::Caller::Of(std::make_shared<const users::Account>(
      users::User{.name = "alice", .is_administrator = true}));
  const auto gets_author = [](const users::Caller& caller, const std::string& name, int named) {
    auto command = FromText<kv::v1::Command>(
        fmt::format("{} {{mutations_hash: 7 context {{author: {}}}}}", name, named));
    SetAuthor(caller, command);
    return command.DebugString().find(std::to_string(AuthorOf("alice"))) != std::string::npos;
  };
  for (const std::string name : {"prewrite", "batch_rollback", "commit", "resolve_lock",
                                 "txn_heart_beat", "check_txn_status"}) {
    CAPTURE(name);
    CHECK(gets_author(Alice(), name, 0));
    CHECK(gets_author(Alice(), name, 5));
    CHECK(gets_author(admin, name, 0) == (name == "prewrite"));
    CHECK(gets_author(admin, name, 2) == (name == "batch_rollback"));
    CHECK_FALSE(gets_author(admin, name, 5));
    CHECK_FALSE(gets_author(users::Caller::Node(), name, 0));
  }
}

TEST_CASE("no result tells a user about keys of others", "[access]") {
  const std::string locked = "{locked {primary_key: 'SECRET' mutations_hash: 4711 author: 4711}}";
  std::vector<std::string> texts = {"unknown {message: 'SECRET'}",
                                    "prewrite {key_errors {errors " + locked + "}}",
                                    "check_txn_status {region_error {message: 'SECRET'}}",
                                    "inspect_key {history {lock {primary_key: 'SECRET'}}}"};
  const auto& responses = *kv::v1::CommandResult::descriptor()->FindOneofByName("response");
  for (int i = 0; i < responses.field_count(); ++i) {
    const std::string name(responses.field(i)->name());
    const auto& response = *responses.field(i)->message_type();
    if (response.FindFieldByName("key_error") != nullptr) {
      texts.push_back(fmt::format("{} {{key_error {}}}", name, locked));
    }
    if (response.FindFieldByName("region_error") == nullptr) continue;
    for (const char* const reason :
         {"key_not_in_region {start_key: 'aSECRET' end_key: 'cSECRET'}",
          "epoch_not_match {current_regions {start_key: 'aSECRET' end_key: 'cSECRET'} "
          "current_regions {start_key: 'cSECRET' end_key: 'dSECRET'}}"}) {
      texts.push_back(fmt::format("{} {{region_error {{message: 'SECRET' {}}}}}", name, reason));
    }
  }
  for (const std::string& text : texts) {
    CAPTURE(text);
    auto result = FromText<kv::v1::CommandResult>(text);
    HideFrom(users::Caller::Node(), result);
    CHECK_THAT(result.DebugString(), Catch::Contains("SECRET"));
    HideFrom(Alice(), result);
    CHECK_THAT(result.DebugString(), !Catch::Contains("SECRET") && !Catch::Contains("4711"));
  }
}

}  // namespace
}  // namespace nokv::access
