#include "pd/client/grpc/member_channels.h"

#include "lib/net/grpc/channel.h"

#include <algorithm>
#include <grpcpp/channel.h>

namespace nokv::pd {
namespace {

// A silent connection is not replaced before this age. Handshakes would slow a busy member further.
constexpr absl::Duration kSilentChannelAgeMin = absl::Seconds(6);

}  // namespace

MemberChannels::Entry& MemberChannels::EntryOf(const std::string& address) {
  Entry& entry = entries_[address];
  if (entry.dialer == nullptr) {
    entry.dialer = std::make_unique<net::Dialer>(
        address, net::ChannelOptions{.credentials = credentials_}, loop_);
  }
  return entry;
}

const MemberChannels::Stubs* MemberChannels::To(const std::string& address, absl::Time now) {
  Entry& entry = EntryOf(address);
  if (std::shared_ptr<grpc::Channel> channel = entry.dialer->channel(); channel != entry.channel) {
    entry.stubs = channel == nullptr ? Stubs()
                                     : Stubs{.pd = v1::Pd::NewStub(channel),
                                             .group = v1::PdGroup::NewStub(channel)};
    entry.channel = std::move(channel);
    entry.connected = now;
  }
  return entry.channel == nullptr ? nullptr : &entry.stubs;
}

// The member may have a new IP address, and nobody closes the connection to the old one.
void MemberChannels::NoteSilence(const std::string& address, absl::Time now) {
  const auto found = entries_.find(address);
  if (found != entries_.end() && found->second.channel != nullptr &&
      now - found->second.connected >= kSilentChannelAgeMin) {
    found->second.dialer->Disconnect();
  }
}

void MemberChannels::Keep(const KnownMembers& known) {
  std::erase_if(entries_, [&](const auto& entry) {
    return std::none_of(known.contacts().begin(), known.contacts().end(),
                        [&](const Contact& contact) { return contact.address == entry.first; });
  });
}

}  // namespace nokv::pd
