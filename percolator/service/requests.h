// Checks the parts of requests, and converts them into those of the client library. Each failure
// has a typed detail.
//
// A field that means nothing where it stands is refused. An older store would ignore it, so no
// program must come to rely on it.
//
// Thread-safety: pure functions.
#pragma once

#include "percolator/client/client.h"
#include "proto/txn.pb.h"

#include <string>
#include <vector>

namespace nokv::txn {

// Leaves out ranges that can have no key of a client. A scan accepts them too.
std::vector<client::KeyRange> RangesOf(
    const google::protobuf::RepeatedPtrField<v1::KeyRange>& from);

absl::Status CheckKey(const client::Client& client, const std::string& key);

absl::Status CheckWrite(const client::Client& client, const v1::WriteRequest& request);

// The result is empty if the request has no turn.
absl::StatusOr<client::TurnKeys> KeysOf(const client::Client& client, const v1::Turn& turn);

// Moves everything but the turn from `from` to `to`.
absl::Status MoveCommit(const client::Client& client, v1::CommitRequest& from,
                        client::CommitRequest& to);

}  // namespace nokv::txn
