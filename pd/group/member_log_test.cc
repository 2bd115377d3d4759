#include "pd/group/member_log.h"

#include "engine/vfs/mem_file_system.h"
#include "pd/group/membership.h"
#include "pd/group/record_copy.h"
#include "pd/group/wire.h"
#include "pd/storage/pd_storage.h"

#include <absl/strings/escaping.h>
#include <catch2/catch.hpp>

namespace nokv::pd {
namespace {

raft::Entry Setting(raft::Index index, raft::Term term, std::string_view key) {
  WriteBatch batch;
  batch.Set(key, "value");
  return {.index = index, .term = term, .data = raft::Payload(EncodeRecords(batch))};
}

struct LogOnDisk {
  vfs::MemFileSystem files;
  ManualClock clock;
  ManualExecutor executor;
  std::unique_ptr<PdStorage> storage =
      *PdStorage::OpenDirectory({.directory = "/pd", .environment = {&files, &clock, &executor}});
  std::unique_ptr<MemberLog> log;

  LogOnDisk() {
    WriteBatch batch;
    ResetMember(BootstrapState(RosterOfOne("a:1"), 1), batch);
    REQUIRE(storage->Write(batch).ok());
    Reload();
  }

  void Reload() { log = *MemberLog::Load(storage->db(), **ReadMemberState(storage->db())); }

  void Write(const raft::Ready& ready = {}) {
    REQUIRE(log->Stage(ready).ok());
    REQUIRE(storage->Write(log->TakeWrite()).ok());
    log->Complete(ready);
  }

  void Append(const std::vector<raft::Entry>& entries) {
    raft::Ready ready;
    ready.entries = entries;
    Write(ready);
  }

  void Apply(const std::vector<raft::Entry>& entries) {
    raft::Ready ready;
    ready.committed = entries;
    Write(ready);
  }

  bool Has(std::string_view key) const { return storage->db().Get(key)->has_value(); }
};

TEST_CASE_METHOD(LogOnDisk, "the state of a member keeps its format", "[pd][log]") {
  CHECK(absl::BytesToHexString(**storage->db().Get("~s")) ==
        "080110011a0b0a0708011203613a311001200130013801400148015001");
}

TEST_CASE_METHOD(LogOnDisk, "replaced entries don't come back after a restart", "[pd][log]") {
  Append({Setting(2, 1, "a"), Setting(3, 1, "b"), Setting(4, 1, "c")});
  Append({Setting(3, 2, "d")});
  CHECK(log->last_index() == 3);
  Reload();
  CHECK(log->last_index() == 3);
  CHECK(log->TermAt(3) == 2u);
  CHECK_FALSE(Has("a"));
}

TEST_CASE_METHOD(LogOnDisk, "the log stays short, and keeps what is not applied", "[pd][log]") {
  for (raft::Index index = 2; index < 100; ++index) {
    Append({Setting(index, 1, "a")});
    log->StageTruncation(log->state().applied(), 8);
    if (index < 50) Apply({Setting(index, 1, "a")});
  }
  Reload();
  CHECK(log->first_index() >= 40);
  CHECK(log->first_index() <= 42);
  CHECK(log->last_index() == 99);
  CHECK(Has("a"));
}

TEST_CASE_METHOD(LogOnDisk, "an entry can't change the member's own state", "[pd][log]") {
  raft::Ready ready;
  ready.committed = {Setting(2, 1, "~s")};
  CHECK(absl::IsDataLoss(log->Stage(ready)));
}

TEST_CASE("a copy in pages also removes the records that the source lacks", "[pd][log]") {
  LogOnDisk source;
  LogOnDisk target;
  source.Apply({Setting(2, 1, "b"), Setting(3, 1, "d"), Setting(4, 1, "f")});
  target.Apply({Setting(2, 1, "a"), Setting(3, 1, "c"), Setting(4, 1, "g")});
  RecordCopy copy(2, 4);
  int pages = 0;
  for (; !copy.is_complete(); ++pages) {
    v1::RecordPage page;
    page.set_index(9);
    const std::string start_key = copy.next_key();
    REQUIRE(ReadPage(source.storage->db(), start_key, 1, page).ok());
    REQUIRE(copy.Accept(page));
    target.log->StagePage(start_key, page);
    target.Write();
  }
  CHECK(pages == 3);
  for (const char* key : {"b", "d", "f", "~s"}) CHECK(target.Has(key));
  for (const char* key : {"a", "c", "g"}) CHECK_FALSE(target.Has(key));
}

}  // namespace
}  // namespace nokv::pd
