#include "gateway/server/announcer.h"

#include "gateway/resp/integer.h"
#include "gateway/resp/writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace nokv::server {
namespace {

constexpr size_t kCardTexts = 4;
constexpr size_t kCardNumbers = 7;  // Optional words follow them.

template <typename Number>
Number OptionalNumber(std::span<const std::string_view> words, size_t index) {
  const int64_t number = index < words.size() ? resp::ParseInteger(words[index]).value_or(0) : 0;
  return static_cast<Number>(std::clamp<int64_t>(number, 0, std::numeric_limits<Number>::max()));
}

}  // namespace

std::string EncodeCard(const command::GatewayCard& card) {
  std::string bytes;
  if (card.host.empty()) return bytes;
  resp::Writer writer(&bytes, resp::Protocol::kResp2);
  const bool is_impaired = card.by_faults != command::Impairment::kNone;
  const bool has_ports = card.sentinel_port != 0;
  writer.Array(kCardTexts + kCardNumbers + (has_ports ? 4 : is_impaired ? 1 : 0));
  writer.Bulk("gateway");
  writer.Bulk(card.id);
  writer.Bulk(card.service);
  writer.Bulk(card.host);
  writer.BulkInteger(card.port);
  writer.BulkInteger(static_cast<int64_t>(card.started_ms));
  writer.BulkInteger(static_cast<int64_t>(card.term));
  writer.BulkInteger(card.is_in_cluster_mode ? 1 : 0);
  writer.BulkInteger(card.is_leaving ? 1 : 0);
  writer.BulkInteger(card.has_cluster ? 1 : 0);
  writer.BulkInteger(card.has_any_host ? 1 : 0);
  if (is_impaired || has_ports) writer.BulkInteger(static_cast<int64_t>(card.by_faults));
  if (!has_ports) return bytes;
  writer.Bulk(card.sentinel_host);
  writer.BulkInteger(card.sentinel_port);
  writer.BulkInteger(card.replica_port);
  return bytes;
}

std::optional<command::GatewayCard> DecodeCard(std::span<const std::string_view> words) {
  if (words.size() < kCardTexts + kCardNumbers || words[0] != "gateway") return std::nullopt;
  std::array<uint64_t, kCardNumbers> numbers{};
  for (size_t i = 0; i < kCardNumbers; ++i) {
    const std::optional<int64_t> number = resp::ParseInteger(words[kCardTexts + i]);
    if (!number || *number < 0) return std::nullopt;
    numbers[i] = static_cast<uint64_t>(*number);
  }
  if (words[3].empty() || numbers[0] > UINT16_MAX) return std::nullopt;
  const std::span<const std::string_view> more = words.subspan(kCardTexts + kCardNumbers);
  return command::GatewayCard{
      .id = std::string(words[1]),
      .service = std::string(words[2]),
      .host = std::string(words[3]),
      .port = static_cast<uint16_t>(numbers[0]),
      .started_ms = numbers[1],
      .term = numbers[2],
      .is_in_cluster_mode = numbers[3] != 0,
      .is_leaving = numbers[4] != 0,
      .has_cluster = numbers[5] != 0,
      .has_any_host = numbers[6] != 0,
      .by_faults = static_cast<command::Impairment>(OptionalNumber<uint8_t>(more, 0)),
      .sentinel_host = std::string(more.size() > 1 ? more[1] : ""),
      .sentinel_port = OptionalNumber<uint16_t>(more, 2),
      .replica_port = OptionalNumber<uint16_t>(more, 3)};
}

std::string Announcer::Announce(uint64_t now_ms) {
  membership_.Advance(now_ms - std::exchange(advanced_ms_, now_ms));
  version_ = membership_.version();

  const command::SentinelView old = std::exchange(view_, command::ViewOfSentinel(membership_));
  events_ = command::EventsBetween(old, view_);
  for (const command::Message& event : events_) {
    if (event.channel != "+switch-master") continue;
    // Each gateway tells its own subscribers, so the message must not go to the others.
    outbox_.AddFirst({.channel = event.channel, .payload = event.payload, .is_from_peer = true});
  }

  if (membership_.own() == sent_ && now_ms < sent_ms_ + kCardPeriodMs) return {};
  sent_ = membership_.own();
  sent_ms_ = now_ms;
  return EncodeCard(sent_);
}

}  // namespace nokv::server
