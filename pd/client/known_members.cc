#include "pd/client/known_members.h"

#include "lib/net/socket/address.h"

#include <algorithm>

namespace nokv::pd {
namespace {

// No answer makes a client keep more addresses.
constexpr size_t kContactsMax = 64;

bool HasHostAndPort(std::string_view address) {
  const net::AddressParts parts = net::SplitAddress(address);
  return !parts.host.empty() && address.find(' ') == std::string_view::npos &&
         net::ParsePort(parts.port.value_or("")).value_or(0) != 0;
}

std::string ProblemOf(const Contact& contact, uint64_t cluster_id) {
  if (contact.refuses()) return fmt::format("refuses ({})", StdView(contact.status.message()));
  if (absl::IsUnimplemented(contact.status)) return "is not a member";
  if (!contact.status.ok() || !contact.is_fresh) return "does not answer";
  if (contact.view.cluster_id() == 0)
    return "has no cluster, and waits for " + contact.view.waits_for();
  if (cluster_id != 0 && contact.view.cluster_id() != cluster_id) return "serves another cluster";
  return contact.knows_leader() ? "has failed" : "has no leader";
}

}  // namespace

absl::Status CheckAddressList(std::string_view list) {
  if (list.empty()) return InvalidArgumentError("the address of PD is empty");
  const std::vector<std::string> addresses = net::SplitAddressList(list);
  if (addresses.size() == 1) return absl::OkStatus();
  for (const std::string& address : addresses) {
    if (HasHostAndPort(address)) continue;
    return InvalidArgumentError("\"{}\" in PD's addresses \"{}\" is not HOST:PORT", address, list);
  }
  return absl::OkStatus();
}

KnownMembers::KnownMembers(const std::vector<std::string>& given,
                           const std::vector<std::string>& remembered) {
  for (const std::string& address : given) {
    if (Find(address) == nullptr) contacts_.push_back({.address = address, .is_given = true});
  }
  Add(remembered);
}

Contact* KnownMembers::Find(std::string_view address) {
  const auto found = std::find_if(contacts_.begin(), contacts_.end(),
                                  [&](const Contact& one) { return one.address == address; });
  return found == contacts_.end() ? nullptr : &*found;
}

void KnownMembers::Add(const std::vector<std::string>& addresses) {
  for (const std::string& address : addresses) {
    if (contacts_.size() >= kContactsMax) return;
    if (HasHostAndPort(address) && Find(address) == nullptr) {
      contacts_.push_back({.address = address});
    }
  }
}

void KnownMembers::Keep(const std::vector<std::string>& addresses) {
  std::erase_if(contacts_, [&](const Contact& contact) {
    return !contact.is_given &&
           std::find(addresses.begin(), addresses.end(), contact.address) == addresses.end();
  });
}

KnownMembers::Vote KnownMembers::CountClusters() const {
  Vote vote;
  size_t most = 0;
  for (const Contact& contact : contacts_) {
    const uint64_t id = contact.view.cluster_id();
    const auto names_it = [id](const Contact& other) { return other.view.cluster_id() == id; };
    const auto count =
        static_cast<size_t>(std::count_if(contacts_.begin(), contacts_.end(), names_it));
    if (id == 0 || count <= most) continue;
    most = count;
    vote = {.cluster_id = id, .is_majority = 2 * count > contacts_.size()};
  }
  return vote;
}

absl::Status KnownMembers::Refusal() const {
  absl::Status refusal;
  for (const Contact& contact : contacts_) {
    if (!contact.is_fresh || contact.status.ok() || absl::IsUnimplemented(contact.status)) {
      return absl::OkStatus();
    }
    if (contact.refuses()) refusal.Update(contact.status);
  }
  return refusal;
}

std::string KnownMembers::Describe(uint64_t cluster_id) const {
  std::string text;
  for (const Contact& contact : contacts_) {
    text += fmt::format("{}{} {}", text.empty() ? "" : ", ", contact.address,
                        ProblemOf(contact, cluster_id));
  }
  return text;
}

}  // namespace nokv::pd
