#include "gateway/cluster/gateway_list.h"

#include "engine/base/codec.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/context.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::cluster {
namespace {

constexpr absl::Duration kRecordTimeout = absl::Seconds(2);  // A shutdown may wait this long.
constexpr char kRecordVersion = 1;

std::string SpaceOfGateways() { return {backend::kSystemByte, backend::kGatewaySpace}; }

std::string KeyOf(uint64_t id) {
  std::string key = SpaceOfGateways();
  PutFixed(key, id);
  return key;
}

std::string FormatKeyOf(uint64_t id) { return KeyOf(id) + 'f'; }

std::string SeniorityKeyOf(const std::string& service) {
  return SpaceOfGateways() + "seniority of " + service;
}

// Returns nullopt if this program can't read the record.
std::optional<GatewayRecord> Decode(const client::Row& row) {
  const size_t prefix_bytes = SpaceOfGateways().size();
  const std::string& value = row.value.bytes;
  if (row.key.size() != prefix_bytes + sizeof(uint64_t)) return std::nullopt;
  if (value.size() <= 1 + GatewayList::kTokenBytes || value[0] != kRecordVersion)
    return std::nullopt;
  return GatewayRecord{.id = LoadFixed<uint64_t>(row.key.data() + prefix_bytes),
                       .address = value.substr(1 + GatewayList::kTokenBytes),
                       .token = value.substr(1, GatewayList::kTokenBytes)};
}

}  // namespace

std::string GatewayList::FlushKey() { return SpaceOfGateways() + "flush"; }

std::string GatewayList::Seniority(const std::string& service) const {
  const auto found = seniorities_.find(SeniorityKeyOf(service));
  return found == seniorities_.end() ? "" : found->second;
}

absl::Status GatewayList::StoreSeniority(const std::string& service, std::string order) {
  return client_
      .Write({.key = SeniorityKeyOf(service), .value = std::move(order), .timeout = kRecordTimeout})
      .status();
}

absl::Status GatewayList::Renew() {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  if (renewed_nanos_ != 0 && now_nanos < renewed_nanos_ + Nanos(kRenewal)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, client_.GetTimestamp(kRecordTimeout));
  const auto lease_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(kLease));
  // Write the format first. A record without it would look like that of an older gateway.
  RETURN_IF_ERROR(client_
                      .Write({.key = FormatKeyOf(own_.id),
                              .value = std::string{static_cast<char>(own_.format_max),
                                                   static_cast<char>(own_.knows_users ? 1 : 0)} +
                                       own_.machine,
                              .expiry_ms = now.millis() + lease_ms,
                              .timeout = kRecordTimeout})
                      .status());
  RETURN_IF_ERROR(client_
                      .Write({.key = KeyOf(own_.id),
                              .value = kRecordVersion + own_.token + own_.address,
                              .expiry_ms = now.millis() + lease_ms,
                              .timeout = kRecordTimeout})
                      .status());
  renewed_nanos_ = now_nanos;
  return absl::OkStatus();
}

absl::StatusOr<std::vector<GatewayRecord>> GatewayList::Meet() {
  // Read after the write. Then of two gateways that start together, at least one finds the other.
  RETURN_IF_ERROR(Renew());
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, client_.GetTimestamp(kRecordTimeout));
  ASSIGN_OR_RETURN(const client::ScanPage page,
                   client_.Scan({.start = SpaceOfGateways(),
                                 .end = {backend::kSystemByte, backend::kGatewaySpace + 1},
                                 .at = now,
                                 .rows_max = 2 * kGatewaysMax,
                                 .timeout = kRecordTimeout}));
  const uint64_t now_nanos = clock_.MonotonicNanos();
  seniorities_.clear();
  for (const client::Row& row : page.rows) {
    if (row.key == FlushKey()) script_epoch_ = row.value.commit.bits();
    if (row.key.starts_with(SeniorityKeyOf(""))) seniorities_[row.key] = row.value.bytes;
  }
  for (auto& [id, known] : known_) known.record.is_there = false;
  for (size_t i = 0; i < page.rows.size(); ++i) {
    std::optional<GatewayRecord> record = Decode(page.rows[i]);
    if (!record || record->id == own_.id) continue;
    const uint64_t id = record->id;
    if (i + 1 < page.rows.size() && page.rows[i + 1].key == FormatKeyOf(id)) {
      const std::string& format = page.rows[i + 1].value.bytes;
      Decoder decoder(format);
      uint8_t byte = 0;
      if (decoder.Fixed(&byte)) record->format_max = byte;
      record->knows_users = decoder.Fixed(&byte) && (byte & 1) != 0;
      if (format.size() > 2) record->machine = format.substr(2);
    }
    const mvcc::Timestamp written = page.rows[i].value.commit;
    if (const auto known = known_.find(id); known != known_.end()) {
      record->renewals = known->second.record.renewals + (known->second.written == written ? 0 : 1);
    }
    known_[id] = {.record = *std::move(record), .seen_nanos = now_nanos, .written = written};
  }
  std::vector<GatewayRecord> others;
  for (auto known = known_.begin(); known != known_.end();) {
    if (now_nanos >= known->second.seen_nanos + Nanos(kLease)) {
      known = known_.erase(known);
      continue;
    }
    others.push_back(known->second.record);
    ++known;
  }
  return others;
}

int GatewayList::CommonFormat() const {
  int format = own_.format_max;
  for (const auto& [id, known] : known_) format = std::min(format, known.record.format_max);
  return format;
}

void GatewayList::Leave() {
  const auto remove = [this](std::string key) {
    return client_
        .Write({.kind = client::WriteRequest::Kind::kDelete,
                .key = std::move(key),
                .timeout = kRecordTimeout})
        .ok();
  };
  // If the gateway's record stays, that of its format must stay too.
  if (remove(KeyOf(own_.id))) remove(FormatKeyOf(own_.id));
}

}  // namespace nokv::cluster
