// Drives the membership (command/host/gateway_membership.h), and tells others what it has decided.
// Other gateways get this gateway's card, and subscribers of `+switch-master` get each new master.
//
//   card = gateway ID SERVICE HOST PORT STARTED TERM CLUSTER-MODE LEAVING HAS-CLUSTER ANY-HOST
//          [IMPAIRMENT [SENTINEL-HOST SENTINEL-PORT REPLICA-PORT]]
//
// It is a RESP array. Further words are ignored, so that newer gateways can send more.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/clients/outbox.h"
#include "gateway/command/host/gateway_membership.h"
#include "gateway/command/host/sentinel_view.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::server {

// Returns nothing while the card has no host.
std::string EncodeCard(const command::GatewayCard& card);

// Returns nullopt if the words are no card.
std::optional<command::GatewayCard> DecodeCard(std::span<const std::string_view> words);

class Announcer {
 public:
  static constexpr uint64_t kCardPeriodMs = 400;

  // Both must outlive the announcer.
  Announcer(command::GatewayMembership& membership, command::Outbox& outbox)
      : membership_(membership), outbox_(outbox) {}

  bool IsDue(uint64_t now_ms) const {
    return membership_.version() != version_ || now_ms >= advanced_ms_ + kAdvancePeriodMs;
  }

  // Adds a message to the outbox if the master has changed. Returns the bytes that the other
  // gateways must get now, if any.
  std::string Announce(uint64_t now_ms);

  // The messages of the last Announce() for the subscribers of the sentinel port.
  const std::vector<command::Message>& events() const { return events_; }

 private:
  static constexpr uint64_t kAdvancePeriodMs = 100;

  command::GatewayMembership& membership_;
  command::Outbox& outbox_;
  uint64_t version_ = 0;
  uint64_t advanced_ms_ = 0;
  command::SentinelView view_;  // At the last call.
  std::vector<command::Message> events_;
  command::GatewayCard sent_;
  uint64_t sent_ms_ = 0;
};

}  // namespace nokv::server
