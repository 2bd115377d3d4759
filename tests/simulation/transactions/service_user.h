// An application that makes random calls of nokv.txn.v1, repeats them, and records their answers.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/checker/transactions/calls.h"
#include "tests/simulation/transactions/service_hosts.h"
#include "tests/simulation/transactions/service_simulation.h"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace nokv::simulation {

// The state that all applications of a world share.
struct ServiceRecord {
  std::vector<std::string> keys = {};  // In order.
  std::vector<transactions::Call> calls = {};
  Coverage coverage = {};
  uint64_t answered_ts = 0;  // The highest timestamp in any answer.
  std::map<std::string, uint64_t> versions =
      {};                   // The last known version of each key; 0: no value.
  int64_t last_number = 0;  // Makes values and deltas unique.
};

class ServiceUser final : public User {
 public:
  // The arguments must outlive this object.
  ServiceUser(ServiceHosts& hosts, ServiceRecord& record) : hosts_(hosts), record_(record) {}

  void Start() override;

  void Rest() override { rests_ = true; }

  bool is_busy() const override { return is_busy_; }

  void ReadAll() override;

 private:
  using Rows = google::protobuf::RepeatedPtrField<api::KeyValue>;
  using Step = std::function<void()>;

  void Open();
  void Draw();
  void End();

  // Makes a call that writes nothing. A failure ends the transaction.
  template <typename Request, typename Response, typename Then>
  void Ask(txn::Operation<Request, Response>* operation, Request request, Then then);

  // Makes a call that writes. With `repeats`, sends it again if its answer is unclear or dropped.
  template <typename Request, typename Response>
  void Send(txn::Operation<Request, Response>* operation, const Request& request, int repeats);
  uint64_t DrawDeadline();
  void TakeCommit(uint64_t commit_ts);
  void TakeFailure(const absl::Status& failure);

  void GetIds();
  void Write(uint64_t id);
  void DeleteRange(const transactions::Span& span);
  void BatchGet(const std::set<std::string>& keys);
  void Count(const Step& then);
  void Scan(const transactions::Span& span, const Step& then);
  void Begin();
  void Think();
  void Commit();
  void DrawMutations(api::CommitRequest& request);

  void NoteSnapshot(uint64_t read_ts);
  void NoteRows(const transactions::Span& span, const Rows& rows);

  std::string AnyKey();
  transactions::Span AnySpan();
  transactions::Change AnyChange(const std::string& key);

  Random& random() { return hosts_.world().queue.random(); }

  ServiceHosts& hosts_;
  ServiceRecord& record_;
  bool rests_ = false;
  bool is_busy_ = false;
  bool is_last_ = false;  // The last read, after recovery, must not fail.
  std::vector<uint64_t> ids_;
  uint64_t ids_end_nanos_ = 0;

  // The current transaction.
  transactions::Call call_;
  std::set<std::string> features_;  // They count for the coverage if it succeeds.
  api::Turn turn_;
  size_t first_key_ = 0;  // It uses `key_count_` adjacent keys.
  size_t key_count_ = 0;
};

}  // namespace nokv::simulation
