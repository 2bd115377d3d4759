#include "raftstore/store/storage/home.h"

#include "engine/base/codec.h"
#include "raftstore/store/storage/records.h"

#include <algorithm>
#include <string_view>

namespace nokv::store {
namespace {

constexpr char kHomeTag = 12;

std::string_view HostPartOf(std::string_view address) {
  return address.substr(0, address.rfind(':'));
}

bool IsLoopbackHost(std::string_view host) {
  return host.starts_with("127.") || host == "localhost" || host == "[::1]";
}

}  // namespace

bool HasSamePd(const Home& home, const Home& now) {
  // On another machine, a loopback address names another PD.
  const bool is_same_host = HostPartOf(home.address) == HostPartOf(now.address);
  const auto is_same = [is_same_host](const std::string& a, const std::string& b) {
    return a == b && (is_same_host || !IsLoopbackHost(HostPartOf(a)));
  };
  return std::find_first_of(now.pd_addresses.begin(), now.pd_addresses.end(),
                            home.pd_addresses.begin(), home.pd_addresses.end(),
                            is_same) != now.pd_addresses.end();
}

bool IsAtHome(const Home& home, const Home& now) {
  return home == now || (home.address == now.address && HasSamePd(home, now));
}

std::string HomeKey() { return std::string(1, kHomeTag); }

std::string Encode(const Home& home) {
  std::string bytes(1, '\1');
  PutLengthPrefixed(bytes, home.address);
  for (const std::string& address : home.pd_addresses) PutLengthPrefixed(bytes, address);
  return bytes;
}

absl::StatusOr<std::optional<Home>> ReadHome(DB& db) {
  const absl::StatusOr<ColumnFamilyHandle> meta = db.FindColumnFamily("meta");
  if (absl::IsNotFound(meta.status())) return std::nullopt;
  RETURN_IF_ERROR(meta.status());
  std::string bytes;
  ASSIGN_OR_RETURN(const bool is_found, db.Get({.column_family = *meta}, HomeKey(), &bytes));
  if (!is_found) return std::nullopt;
  Decoder decoder(bytes);
  uint8_t version = 0;
  std::string_view address;
  bool is_valid = decoder.Fixed(&version) && version == 1 && decoder.LengthPrefixed(&address);
  Home home{.address = std::string(address)};
  while (is_valid && !decoder.done()) {
    is_valid = decoder.LengthPrefixed(&address);
    home.pd_addresses.emplace_back(address);
  }
  if (!is_valid) return DataLossError("the record of a store's home is malformed");
  return home;
}

absl::Status CloneStore(DB& db, uint64_t cluster_id) {
  RETURN_IF_ERROR(CheckBelongsTo(db, 0, 0));
  ASSIGN_OR_RETURN(std::optional<Ident> ident, ReadIdent(db));
  if (!ident.has_value()) return FailedPreconditionError("the database does not belong to a store");
  if (ident->cluster_id == cluster_id) return absl::OkStatus();
  ident->cluster_id = cluster_id;
  ASSIGN_OR_RETURN(const ColumnFamilyHandle meta, db.FindColumnFamily("meta"));
  WriteBatch batch;
  batch.Set(IdentKey(), Encode(*ident), meta);
  batch.Set(HomeKey(), Encode(Home()), meta);
  batch.Delete(RefusalKey(), meta);  // The original cluster may have refused this copy.
  return db.Write(batch, {.durability = Durability::kPower});
}

}  // namespace nokv::store
