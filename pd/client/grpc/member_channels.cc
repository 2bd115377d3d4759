#include "pd/client/grpc/member_channels.h"

#include "proto/net/channel.h"

#include <algorithm>
#include <grpcpp/channel.h>

namespace nokv::pd {
namespace {

// A channel that gets no answers is not replaced before this age. It may still wait for a slow name
// server.
constexpr absl::Duration kSilentChannelAgeMin = absl::Seconds(6);

}  // namespace

const MemberChannels::Stubs& MemberChannels::To(const std::string& address, absl::Time now) {
  auto found = entries_.find(address);
  if (found == entries_.end()) {
    found =
        entries_.emplace(address, Entry{.kept = {address, {.credentials = credentials_}}}).first;
  }
  Entry& entry = found->second;
  if (const std::shared_ptr<grpc::Channel>& channel = entry.kept.Get(); channel != entry.channel) {
    entry.channel = channel;
    entry.stubs = {.pd = v1::Pd::NewStub(entry.channel),
                   .group = v1::PdGroup::NewStub(entry.channel)};
    entry.created = now;
  }
  return entry.stubs;
}

// The member may have a new IP address, and nobody closes the connection to the old one.
void MemberChannels::NoteSilence(const std::string& address, absl::Time now) {
  const auto found = entries_.find(address);
  if (found != entries_.end() && now - found->second.created >= kSilentChannelAgeMin) {
    entries_.erase(found);
  }
}

void MemberChannels::Keep(const KnownMembers& known) {
  std::erase_if(entries_, [&](const auto& entry) {
    return std::none_of(known.contacts().begin(), known.contacts().end(),
                        [&](const Contact& contact) { return contact.address == entry.first; });
  });
}

}  // namespace nokv::pd
