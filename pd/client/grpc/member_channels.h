// A client's connections to the members of PD, one for each address.
//
// Thread-safety: none. Call Close() before the loop stops.
#pragma once

#include "lib/net/grpc/dialer.h"
#include "pd/client/known_members.h"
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

  MemberChannels(net::Credentials credentials, std::shared_ptr<net::CompletionLoop> loop)
      : credentials_(std::move(credentials)), loop_(std::move(loop)) {}

  net::Dialer& DialerOf(const std::string& address) { return *EntryOf(address).dialer; }

  // Null unless the address is connected. The result is valid until the next call of this object.
  const Stubs* To(const std::string& address, absl::Time now);

  // A question to `address` has timed out.
  void NoteSilence(const std::string& address, absl::Time now);

  // Drops the connections to other addresses than those of `known`.
  void Keep(const KnownMembers& known);

  void Close() { entries_.clear(); }

 private:
  struct Entry {
    std::unique_ptr<net::Dialer> dialer;
    std::shared_ptr<grpc::Channel> channel;  // The stubs use it.
    Stubs stubs;
    absl::Time connected;
  };

  Entry& EntryOf(const std::string& address);

  const net::Credentials credentials_;
  const std::shared_ptr<net::CompletionLoop> loop_;
  std::map<std::string, Entry> entries_;
};

}  // namespace nokv::pd
