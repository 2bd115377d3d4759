// Decides which member of PD a client calls, and when it asks which address for the members.
// README.md gives the rules.
//
// Invariants: a client that knows several addresses moves only to one that has just answered
// GetMembers. A client that knows one address always uses it.
//
// Thread-safety: none.
#pragma once

#include "pd/client/known_members.h"

#include <absl/time/time.h>

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::pd {

// A member is in doubt when a call has waited for it this long.
inline constexpr absl::Duration kDoubtAfter = absl::Milliseconds(150);

// All times are those of one monotonic clock.
class MemberChoice {
 public:
  // `cluster_id` is 0 if the client doesn't know its cluster yet.
  MemberChoice(KnownMembers known, uint64_t cluster_id);

  // The address that was chosen last, or the first one.
  const std::string& address() const { return address_; }

  // If true, calls must wait for the next choice.
  bool is_searching() const { return is_searching_; }

  bool has_one_address() const { return known_.contacts().size() == 1; }

  // Rises with each choice, even if the address stays the same.
  uint64_t choices() const { return choices_; }

  // The advertised addresses of the members, and the term of their leader. Empty and 0 at first.
  const std::vector<std::string>& members() const { return members_; }

  uint64_t leader_term() const { return leader_term_; }

  const KnownMembers& known() const { return known_; }

  std::string Describe() const { return known_.Describe(cluster_id_); }

  void SetCluster(uint64_t cluster_id) { cluster_id_ = cluster_id; }

  // A call to address() has failed with Unavailable.
  void NoteFailure(absl::Time now);

  // Call this every 50 ms, with the time for which the oldest call to address() has waited.
  void Tick(absl::Duration waited, absl::Time now);

  // Returns the addresses to ask with GetMembers now. Report each outcome with NoteAnswer().
  std::vector<std::string> TakeQuestions(absl::Time now);

  void NoteAnswer(const std::string& address, absl::StatusOr<v1::MembersResponse> answer,
                  absl::Time now);

  // The last question to `address` has failed because a TLS handshake was refused.
  void NoteRefusal(const std::string& address, const absl::Status& refusal);

 private:
  Contact& current() { return *known_.Find(address_); }

  bool IsMember(const Contact& contact) const;
  bool IsUsable(const Contact& contact) const;
  int RankOf(const Contact& contact, absl::Time now) const;
  bool HaveAllAnswered(absl::Duration patience, absl::Time now) const;
  void Search(absl::Time now);
  void Compare(const Contact& other, absl::Time now);
  void Choose(const std::string& address);
  void LearnFrom(const std::string& address);

  KnownMembers known_;
  uint64_t cluster_id_;
  std::string address_;  // Always among `known_`.
  bool is_searching_;
  uint64_t choices_ = 0;
  absl::Duration waited_ = absl::ZeroDuration();
  absl::Time troubled_ = absl::InfinitePast();  // The last failure or silence.
  std::vector<std::string> members_;
  uint64_t leader_term_ = 0;
};

}  // namespace nokv::pd
