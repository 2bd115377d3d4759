#include "percolator/service/call_counts.h"

#include "proto/txn.pb.h"

namespace nokv::txn {

CallCounts::CallCounts() {
  const auto& service = *v1::GetRequest::descriptor()->file()->service(0);
  for (int i = 0; i < service.method_count(); ++i) {
    by_method_.try_emplace(service.method(i)->name());
  }
}

void CallCounts::Note(std::string_view method, absl::StatusCode code) {
  const auto found = by_method_.find(method.substr(method.rfind('/') + 1));
  if (found == by_method_.end()) return;
  found->second[static_cast<size_t>(code)].fetch_add(1, std::memory_order_relaxed);
}

std::vector<CallCounts::Row> CallCounts::Rows() const {
  std::vector<Row> rows;
  for (const auto& [method, counts] : by_method_) {
    for (size_t code = 0; code < kCodes; ++code) {
      const Row row{
          .method = method, .code = static_cast<absl::StatusCode>(code), .calls = counts[code]};
      if (row.calls > 0 || row.code == absl::StatusCode::kOk) rows.push_back(row);
    }
  }
  return rows;
}

}  // namespace nokv::txn
