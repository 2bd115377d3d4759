// A client's channels to the members of PD, one for each address.
//
// Thread-safety: none.
#pragma once

#include "pd/client/known_members.h"
#include "proto/net/kept_channel.h"
#include "proto/pd.grpc.pb.h"
#include "proto/pd_group.grpc.pb.h"

#include <absl/time/time.h>

#include <map>
#include <memory>
#include <string>
#include <utility>

namespace nokv::pd {

class MemberChannels {
 public:
  // A call that has begun keeps its channel alive.
  struct Stubs {
    std::unique_ptr<v1::Pd::Stub> pd;
    std::unique_ptr<v1::PdGroup::Stub> group;
  };

  explicit MemberChannels(net::Credentials credentials) : credentials_(std::move(credentials)) {}

  // The result is valid until the next call of this object.
  const Stubs& To(const std::string& address, absl::Time now);

  // A question to `address` has timed out.
  void NoteSilence(const std::string& address, absl::Time now);

  // Drops the channels to other addresses than those of `known`.
  void Keep(const KnownMembers& known);

 private:
  struct Entry {
    net::KeptChannel kept;
    std::shared_ptr<grpc::Channel> channel = {};  // The stubs use it.
    Stubs stubs = {};
    absl::Time created = {};
  };

  const net::Credentials credentials_;
  std::map<std::string, Entry> entries_;
};

}  // namespace nokv::pd
