#include "gateway/server/announcer.h"

#include "gateway/resp/integer.h"
#include "gateway/resp/writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace nokv::server {
namespace {

constexpr size_t kCardTexts = 4;
constexpr size_t kCardNumbers = 7;  // A gateway with faults adds its impairment.

command::Impairment DecodeImpairment(std::span<const std::string_view> words) {
  const int64_t number = words.empty() ? 0 : resp::ParseInteger(words[0]).value_or(0);
  return static_cast<command::Impairment>(std::clamp<int64_t>(number, 0, UINT8_MAX));
}

}  // namespace

std::string EncodeCard(const command::GatewayCard& card) {
  std::string bytes;
  if (card.host.empty()) return bytes;
  resp::Writer writer(&bytes, resp::Protocol::kResp2);
  const bool is_impaired = card.by_faults != command::Impairment::kNone;
  writer.Array(kCardTexts + kCardNumbers + (is_impaired ? 1 : 0));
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
  if (is_impaired) writer.BulkInteger(static_cast<int64_t>(card.by_faults));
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
      .by_faults = DecodeImpairment(words.subspan(kCardTexts + kCardNumbers))};
}

std::string Announcer::Announce(uint64_t now_ms) {
  membership_.Advance(now_ms - std::exchange(advanced_ms_, now_ms));
  version_ = membership_.version();

  const command::GatewayCard old = std::exchange(master_, membership_.master());
  if (!old.host.empty() && !master_.host.empty() && !old.HasAddressOf(master_)) {
    // Each gateway tells its own subscribers, so the message must not go to the others.
    outbox_.AddFirst({.channel = "+switch-master",
                      .payload = fmt::format("{} {} {} {} {}", master_.service, old.host, old.port,
                                             master_.host, master_.port),
                      .is_from_peer = true});
  }

  if (membership_.own() == sent_ && now_ms < sent_ms_ + kCardPeriodMs) return {};
  sent_ = membership_.own();
  sent_ms_ = now_ms;
  return EncodeCard(sent_);
}

}  // namespace nokv::server
