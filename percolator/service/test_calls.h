// For tests: runs operations of the service on a client in a TestWorld.
//
// Thread-safety: none.
#pragma once

#include "lib/net/grpc/channel.h"
#include "percolator/client/testing/test_fixture.h"
#include "percolator/service/operations.h"

#include <absl/strings/cord.h>
#include <absl/types/optional.h>
#include <google/protobuf/text_format.h>

#include <string>
#include <utility>
#include <vector>

namespace nokv::txn {

inline v1::Mutation Put(const std::string& key, const std::string& value) {
  v1::Mutation put;
  put.set_kind(v1::MUTATION_KIND_PUT);
  put.set_key(key);
  put.set_value(value);
  return put;
}

inline v1::CommitRequest CommitOf(uint64_t start_ts, const std::vector<v1::Mutation>& mutations) {
  v1::CommitRequest request;
  request.set_start_ts(start_ts);
  for (const v1::Mutation& mutation : mutations) *request.add_mutations() = mutation;
  return request;
}

// The typed detail of a failure.
inline v1::Error DetailOf(const absl::Status& failure) {
  v1::ErrorStatus status;
  const absl::optional<absl::Cord> bytes = failure.GetPayload(net::kStatusDetails);
  REQUIRE(bytes);
  REQUIRE(status.ParseFromString(std::string(*bytes)));
  REQUIRE(status.details_size() == 1);
  CHECK(status.code() == static_cast<int>(failure.code()));
  CHECK(status.message() == StdView(failure.message()));
  return status.details(0).value();
}

template <typename Message>
Message FromText(const std::string& text) {
  Message message;
  REQUIRE(google::protobuf::TextFormat::ParseFromString(text, &message));
  return message;
}

struct Calls : client::Wide {
  template <typename Request, typename Response>
  absl::StatusOr<Response> Call(Operation<Request, Response>* run, Request request,
                                absl::Duration timeout = absl::Seconds(10)) {
    return client::Await<Response>(world.time, [&](client::Done<Response> done) {
      run(client, std::move(request), {.timeout = timeout}, std::move(done));
    });
  }

  uint64_t Start() { return Call<v1::BeginRequest, v1::BeginResponse>(&Begin, {})->start_ts(); }

  // Returns "OK", or the reason of the failure.
  template <typename Request, typename Response>
  std::string Try(Operation<Request, Response>* run, const std::string& text) {
    const absl::Status status = Call(run, FromText<Request>(text)).status();
    if (status.ok()) return "OK";
    return v1::ErrorReason_Name(DetailOf(status).reason()).substr(sizeof("ERROR_REASON"));
  }

  absl::StatusOr<v1::CommitResponse> Write(uint64_t start_ts,
                                           const std::vector<v1::Mutation>& mutations,
                                           absl::Duration timeout = absl::Seconds(10)) {
    return Call<v1::CommitRequest, v1::CommitResponse>(&txn::Commit, CommitOf(start_ts, mutations),
                                                       timeout);
  }
};

}  // namespace nokv::txn
