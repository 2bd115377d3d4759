// The addresses at which a client may find PD, and what each has answered to GetMembers.
//
// Invariant: addresses that the user gave stay for ever, because the addresses that members
// advertise may be unreachable from here. The others come from the answers of members.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/refusal.h"
#include "proto/pd_group.pb.h"

#include <absl/time/time.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::pd {

// Returns InvalidArgument if `list` is empty, or if it has several elements and one of them is not
// HOST:PORT. A single address may be any target of gRPC.
absl::Status CheckAddressList(std::string_view list);

// One address. Its times are those of a monotonic clock.
struct Contact {
  bool knows_leader() const { return view.leader_id() != 0; }

  bool leads() const { return knows_leader() && view.leader_id() == view.member_id(); }

  bool refuses() const { return users::IsRefusal(status); }

  std::string address = {};
  bool is_given = false;

  bool is_asked = false;  // A GetMembers is in flight.
  absl::Time asked = absl::InfinitePast();

  // The outcome of the last GetMembers. `view` is empty unless `status` is OK.
  absl::Status status = absl::UnavailableError("no answer");
  v1::MembersResponse view = {};
  absl::Duration took = absl::ZeroDuration();
  bool is_fresh = false;  // The outcome is newer than the client's last failure.

  absl::Time failed = absl::InfinitePast();  // When the client last had to leave this address.
};

class KnownMembers {
 public:
  // `given` must not be empty. `remembered` are addresses that were learned earlier.
  KnownMembers(const std::vector<std::string>& given, const std::vector<std::string>& remembered);

  // The given addresses come first. Add() and Keep() invalidate pointers to contacts.
  std::vector<Contact>& contacts() { return contacts_; }

  const std::vector<Contact>& contacts() const { return contacts_; }

  // Null if the address is not known.
  Contact* Find(std::string_view address);

  void Add(const std::vector<std::string>& addresses);

  // Drops the learned addresses that are not among `addresses`.
  void Keep(const std::vector<std::string>& addresses);

  struct Vote {
    uint64_t cluster_id = 0;  // 0 if no address has named a cluster.
    bool is_majority = false;
  };

  // Returns the cluster that most addresses have named. Of equals, the first in the list wins.
  Vote CountClusters() const;

  // Returns a member's refusal of this client if every other address has refused or failed too.
  // Otherwise OK.
  absl::Status Refusal() const;

  // Says what is wrong with each address, for a client of `cluster_id`.
  std::string Describe(uint64_t cluster_id) const;

 private:
  std::vector<Contact> contacts_;
};

}  // namespace nokv::pd
