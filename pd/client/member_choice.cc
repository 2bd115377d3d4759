#include "pd/client/member_choice.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {
namespace {

constexpr absl::Duration kAskInterval = absl::Seconds(1);
constexpr absl::Duration kHurriedAskInterval = absl::Milliseconds(100);
// After trouble, the client looks for the leader in a hurry for this time. An election fits in it.
constexpr absl::Duration kHurryTime = absl::Seconds(2);
// A member is silent or slow if another one answers this much sooner.
constexpr absl::Duration kHeadStart = absl::Milliseconds(100);
// For this time, the client returns to an address that it had to leave only if it has no other.
constexpr absl::Duration kAvoidTime = absl::Seconds(3);
// A client without a cluster waits this long for addresses that could outvote the first answer.
constexpr absl::Duration kVoteTime = absl::Milliseconds(500);

// The ranks of addresses in a search. Knowing a leader adds 1 to kFailedMember and kSoundMember.
constexpr int kUnusable = 0;
constexpr int kOldPd = 1;
constexpr int kFailedMember = 2;
constexpr int kSoundMember = 4;
constexpr int kSoundLeader = 6;

}  // namespace

MemberChoice::MemberChoice(KnownMembers known, uint64_t cluster_id)
    : known_(std::move(known)),
      cluster_id_(cluster_id),
      address_(known_.contacts().front().address),
      is_searching_(!has_one_address()) {}

bool MemberChoice::IsMember(const Contact& contact) const {
  return cluster_id_ != 0 && contact.view.cluster_id() == cluster_id_;
}

// An older PD answers Unimplemented. So does any other program that has taken a member's address.
bool MemberChoice::IsUsable(const Contact& contact) const {
  return IsMember(contact) || (contact.is_given && absl::IsUnimplemented(contact.status));
}

void MemberChoice::NoteFailure(absl::Time now) {
  if (is_searching_ || has_one_address()) return;
  // Without a majority each choice fails at once. Then the questions keep their interval.
  const bool is_first = now - troubled_ >= kHurryTime;
  is_searching_ = true;
  troubled_ = now;
  current().failed = now;
  for (Contact& contact : known_.contacts()) {
    contact.is_fresh = false;
    if (is_first && !contact.is_asked) contact.asked = absl::InfinitePast();
  }
}

void MemberChoice::Tick(absl::Duration waited, absl::Time now) {
  waited_ = waited;
  if (is_searching_) Search(now);
}

std::vector<std::string> MemberChoice::TakeQuestions(absl::Time now) {
  const Contact& own = current();
  const bool is_in_doubt =
      waited_ >= kDoubtAfter || (own.is_asked && now - own.asked >= kDoubtAfter);
  const bool expects_leader = !own.leads() && now - troubled_ < kHurryTime;
  const bool is_hurried = !has_one_address() && (is_searching_ || is_in_doubt || expects_leader);
  const bool asks_all = is_hurried || !own.leads() || !IsMember(own);
  const absl::Duration interval = is_hurried ? kHurriedAskInterval : kAskInterval;

  std::vector<std::string> addresses;
  for (Contact& contact : known_.contacts()) {
    // A refusal is logged at both ends, and is unlikely to end soon.
    const bool is_settled = contact.is_fresh && contact.refuses();
    if (contact.is_asked || now - contact.asked < (is_settled ? kAskInterval : interval)) continue;
    if (!asks_all && &contact != &own) continue;
    contact.is_asked = true;
    contact.asked = now;
    addresses.push_back(contact.address);
  }
  return addresses;
}

void MemberChoice::NoteAnswer(const std::string& address,
                              absl::StatusOr<v1::MembersResponse> answer, absl::Time now) {
  Contact* const contact = known_.Find(address);
  if (contact == nullptr || !contact->is_asked) return;  // It was dropped meanwhile.
  const bool was_usable = IsUsable(*contact);
  contact->is_asked = false;
  contact->took = now - contact->asked;
  contact->is_fresh = true;
  contact->status = answer.status();
  contact->view = answer.ok() ? *std::move(answer) : v1::MembersResponse();

  if (is_searching_) {
    Search(now);
  } else if (address != address_) {
    Compare(*contact, now);
  } else {
    if (cluster_id_ == 0) cluster_id_ = contact->view.cluster_id();
    if (was_usable && !IsUsable(*contact)) NoteFailure(now);
  }
  LearnFrom(address);
}

void MemberChoice::NoteRefusal(const std::string& address, const absl::Status& refusal) {
  Contact* const contact = known_.Find(address);
  if (contact != nullptr && absl::IsUnavailable(contact->status)) contact->status = refusal;
}

int MemberChoice::RankOf(const Contact& contact, absl::Time now) const {
  if (!contact.is_fresh || !IsUsable(contact)) return kUnusable;
  if (!IsMember(contact)) return kOldPd;
  const bool is_sound = now - contact.failed >= kAvoidTime;
  if (is_sound && contact.leads()) return kSoundLeader;
  return (is_sound ? kSoundMember : kFailedMember) + (contact.knows_leader() ? 1 : 0);
}

bool MemberChoice::HaveAllAnswered(absl::Duration patience, absl::Time now) const {
  const auto is_over = [&](const Contact& contact) {
    return contact.is_fresh || (contact.is_asked && now - contact.asked >= patience);
  };
  return std::all_of(known_.contacts().begin(), known_.contacts().end(), is_over);
}

// After a failure, any sound member ends the search, because it holds calls during an election. The
// first search waits a moment for the leader.
void MemberChoice::Search(absl::Time now) {
  const std::vector<Contact>& contacts = known_.contacts();
  if (cluster_id_ == 0) {
    const KnownMembers::Vote vote = known_.CountClusters();
    if (!vote.is_majority && !HaveAllAnswered(kVoteTime, now)) return;
    cluster_id_ = vote.cluster_id;
  }
  const Contact& best = *std::max_element(
      contacts.begin(), contacts.end(),
      [&](const Contact& a, const Contact& b) { return RankOf(a, now) < RankOf(b, now); });
  const int rank = RankOf(best, now);
  const bool is_good = rank >= (choices_ == 0 ? kSoundLeader : kSoundMember);
  if (is_good || (rank != kUnusable && HaveAllAnswered(kDoubtAfter, now))) {
    return Choose(best.address);
  }
  // If every address serves another cluster or none, the callers should get the refusals of that
  // PD.
  const auto is_foreign = [this](const Contact& contact) {
    return contact.is_fresh && contact.status.ok() && !IsMember(contact);
  };
  if (std::all_of(contacts.begin(), contacts.end(), is_foreign)) Choose(contacts.front().address);
}

// Moves to `other`, which has just answered, if it is better than the current address.
void MemberChoice::Compare(const Contact& other, absl::Time now) {
  Contact& own = current();
  if (!IsMember(other)) return;
  if (!IsUsable(own)) return Choose(other.address);
  // Only the order of the answers counts. So a slow network or a slow client moves nothing.
  const bool is_silent = own.is_asked && other.asked - own.asked >= kHeadStart;
  if (is_silent) {
    own.failed = now;
    troubled_ = now;
    return Choose(other.address);
  }
  // A recovered group may have a lower term than a member of the old one, which has no leader.
  const bool is_newer = !own.knows_leader() || other.view.term() > own.view.term() ||
                        (other.view.term() == own.view.term() && !own.leads());
  const bool is_slow = other.took >= own.took + kHeadStart;
  if (RankOf(other, now) == kSoundLeader && is_newer && !is_slow) Choose(other.address);
}

void MemberChoice::Choose(const std::string& address) {
  address_ = address;
  is_searching_ = false;
  waited_ = absl::ZeroDuration();
  ++choices_;
  LearnFrom(address_);
}

// Any member may add addresses. Only the chosen one drops some, and only if it has a leader: the
// list of a member that is cut off or was removed may be old.
void MemberChoice::LearnFrom(const std::string& address) {
  const Contact* const contact = known_.Find(address);
  if (contact == nullptr || !IsMember(*contact)) return;
  std::vector<std::string> addresses;
  for (const v1::MemberStatus& status : contact->view.members()) {
    addresses.push_back(status.member().address());
  }
  const bool is_trusted = !is_searching_ && address == address_ && contact->knows_leader();
  if (is_trusted) {
    members_ = addresses;
    leader_term_ = contact->view.term();
  }
  // A second address of a single PD is of no use.
  if (addresses.size() == 1) addresses.clear();
  addresses.push_back(address);
  if (is_trusted) known_.Keep(addresses);
  known_.Add(addresses);
}

}  // namespace nokv::pd
