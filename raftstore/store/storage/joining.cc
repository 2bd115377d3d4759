#include "raftstore/store/storage/joining.h"

#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/records.h"

#include <optional>

namespace nokv::store {

absl::StatusOr<Joining> BeginJoining(DB& db, Random& random) {
  RETURN_IF_ERROR(CheckOwner(db, 0, 0));
  ASSIGN_OR_RETURN(const std::optional<Ident> ident, ReadIdent(db));
  if (ident.has_value()) {
    return Joining{
        .identity = ident->identity, .cluster_id = ident->cluster_id, .store_id = ident->store_id};
  }
  ASSIGN_OR_RETURN(const std::optional<uint64_t> known, ReadJoiningIdentity(db));
  const Joining joining{.identity = known.has_value() ? *known : random.Next() | 1};
  // A known identity is written again, because a killed process may have left it without a sync.
  ASSIGN_OR_RETURN(const Families families, OpenFamilies(db));
  WriteBatch batch;
  batch.Set(JoiningKey(), EncodeJoiningIdentity(joining.identity), families.meta);
  RETURN_IF_ERROR(db.Write(batch, {.durability = Durability::kPower}));
  return joining;
}

absl::Status FinishJoining(DB& db, const Joining& joined) {
  if (joined.cluster_id == 0 || joined.store_id == 0) {
    return InvalidArgumentError("a store needs a cluster ID and a store ID, but they are {} and {}",
                                joined.cluster_id, joined.store_id);
  }
  RETURN_IF_ERROR(CheckOwner(db, joined.cluster_id, joined.store_id));
  ASSIGN_OR_RETURN(const std::optional<Ident> known, ReadIdent(db));
  ASSIGN_OR_RETURN(const std::optional<uint64_t> begun, ReadJoiningIdentity(db));
  const uint64_t identity = known.has_value() ? known->identity : begun.value_or(0);
  if (identity == 0 || identity != joined.identity) {
    return FailedPreconditionError("store {} has joined with another directory than this one",
                                   joined.store_id);
  }
  if (known.has_value()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Families families, OpenFamilies(db));
  const Ident ident{
      .cluster_id = joined.cluster_id, .store_id = joined.store_id, .identity = joined.identity};
  WriteBatch batch;
  batch.Set(IdentKey(), Encode(ident), families.meta);
  batch.Delete(JoiningKey(), families.meta);
  return db.Write(batch, {.durability = Durability::kPower});
}

}  // namespace nokv::store
