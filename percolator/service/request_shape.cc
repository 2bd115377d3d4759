#include "percolator/service/request_shape.h"

#include "lib/net/grpc/message_shape.h"
#include "percolator/client/commit.h"
#include "percolator/service/failure.h"
#include "percolator/service/operations.h"

#include <array>
#include <cstddef>
#include <span>

namespace nokv::txn {
namespace {

constexpr size_t kFieldsMax = 16;  // More than any message has, not counting its lists.
constexpr size_t kMutationFieldsMax = 4;

// Limits for the fields of a CommitRequest: first its mutations and the message with all reads,
// then the fields of the mutations and of that message.
constexpr std::array<size_t, 2> kCommitFieldsMax = {
    client::kTransactionKeysMax + kFieldsMax,
    kMutationFieldsMax* client::kTransactionKeysMax + client::kTransactionReadsMax + kFieldsMax};
constexpr std::array<size_t, 1> kOtherFieldsMax = {kBatchKeysMax + kFieldsMax};

absl::Status Check(std::string_view request, std::span<const size_t> fields_max,
                   std::span<size_t> counts) {
  if (net::CountFields(request, fields_max, counts)) return absl::OkStatus();
  for (size_t level = 0; level < counts.size(); ++level) {
    if (counts[level] > fields_max[level]) {
      return Failure(
          v1::ERROR_REASON_TOO_LARGE,
          fmt::format("the request has too many keys; the limits are {} written keys, {} read "
                      "keys, and {} keys in a batch",
                      client::kTransactionKeysMax, client::kTransactionReadsMax, kBatchKeysMax));
    }
  }
  return Failure(v1::ERROR_REASON_INVALID_REQUEST,
                 fmt::format("the request of {} bytes can't be decoded", request.size()));
}

}  // namespace

absl::Status CheckCommitShape(std::string_view request) {
  std::array<size_t, kCommitFieldsMax.size()> counts = {};
  return Check(request, kCommitFieldsMax, counts);
}

absl::Status CheckShape(std::string_view request) {
  std::array<size_t, kOtherFieldsMax.size()> counts = {};
  return Check(request, kOtherFieldsMax, counts);
}

}  // namespace nokv::txn
