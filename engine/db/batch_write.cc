// Writes a batch: plans it without locks, then appends, indexes and publishes it under the lock of
// the write buffer.
//
// A large value may already be in the log as part of a group's entry. Then it isn't written again:
// the new record holds a reference to the entry. References are created without locks, and checked
// under the lock. If an entry is gone by then, the batch is planned again with all values written
// out.
#include "engine/base/epoch.h"
#include "engine/base/injected_fault.h"
#include "engine/db/db_impl.h"
#include "engine/db/groups_impl.h"
#include "engine/db/write_condition.h"
#include "engine/table/table.h"

#include <algorithm>
#include <utility>

namespace nokv {

// A change that is about to be written to the log. A batch may have millions of them, so this
// struct doesn't repeat what `draft` stores.
struct BatchMember {
  // Builds the draft in its place, because a copy would have to wait for the stores to it.
  template <typename MakeDraft>
  BatchMember(const MakeDraft& make_draft, std::string_view its_key, std::string_view its_value)
      : draft(make_draft()), key(its_key), value(its_value), hash(table::Table::HashKey(key)) {}

  log::RecordDraft draft;
  std::string_view key;
  std::string_view value;  // Empty if the record holds a reference.
  uint64_t hash = 0;
  Sequence sequence = 0;

  bool is_part() const { return draft.kind() == log::RecordKind::kSetPart; }
};

static_assert(sizeof(BatchMember) <= 96);

namespace {

constexpr uint64_t kBatchBytesMax = uint64_t{1} << 30;
// Number of members whose memory is prefetched at a time.
constexpr size_t kMembersTogether = 32;

static_assert(kValueHeadBytesMax == kPartHeadBytesMax);

log::RecordDraft MakePartDraft(const Change& change, const log::PartReference& reference,
                               bool in_batch) {
  const log::EncodedReference bytes(reference);
  const int flags = (in_batch ? log::kInBatch : 0) | (change.expiry_ms != 0 ? log::kHasExpiry : 0);
  return log::RecordDraft({.kind = log::RecordKind::kSetPart,
                           .flags = static_cast<uint8_t>(flags),
                           .column_family = change.column_family.id,
                           .expiry_ms = change.expiry_ms,
                           .count = 0,
                           .key = change.key,
                           .value = bytes.view()});
}

// Prefetches the memory that indexing the members will read.
void Prefetch(const MemtableSet& memtables, const PointTable& points,
              std::span<const BatchMember> members) {
  for (const BatchMember& member : members) {
    memtables.table(member.draft.column_family())->PrefetchSlot(member.hash);
    points.Prefetch(PointTable::HashOf(member.hash, member.draft.column_family()));
  }
  for (const BatchMember& member : members) {
    memtables.table(member.draft.column_family())->PrefetchNode(member.hash);
  }
}

}  // namespace

struct DBImpl::PlannedBatch {
  std::vector<BatchMember> members;
  std::vector<FoundPart> parts;  // For each member with is_part(), in order.
  std::vector<DraftedRecord> marks;
  bool in_batch = false;  // True if the batch has more than one record.
  bool only_deletes = true;
  uint64_t user_bytes = 0;
  uint64_t record_bytes = 0;
};

absl::Status DBImpl::PlanBatch(const WriteBatch& batch, const WriteOptions& options,
                               bool with_parts, PlannedBatch* planned) const {
  planned->in_batch = batch.count() + options.marks.size() > 1;
  planned->members.reserve(batch.count());
  const auto add = [&](const Change& change) -> absl::Status {
    RETURN_IF_ERROR(CheckChange(change));
    planned->only_deletes &= change.kind != ChangeKind::kSet;
    planned->user_bytes += change.key.size() + change.value.size();
    if (with_parts && MayBePart(change)) {
      ASSIGN_OR_RETURN(std::optional<FoundPart> found,
                       groups_->FindPart(change.part, change.value));
      if (found.has_value()) {
        planned->members.emplace_back(
            [&] { return MakePartDraft(change, found->reference, planned->in_batch); }, change.key,
            std::string_view());
        planned->parts.push_back(*std::move(found));
        return absl::OkStatus();
      }
    }
    planned->members.emplace_back([&] { return MakeDraft(change, planned->in_batch); }, change.key,
                                  change.value);
    return absl::OkStatus();
  };
  absl::Status added;
  const auto add_with_ttl = [&](Change change) -> absl::Status {
    RETURN_IF_ERROR(ResolveTTL(&change));
    return add(change);
  };
  batch.ForEach([&](const Change& change) {
    if (!added.ok()) return;
    added = change.ttl == absl::InfiniteDuration() ? add(change) : add_with_ttl(change);
    if (added.ok()) planned->record_bytes += planned->members.back().draft.aligned_bytes();
  });
  RETURN_IF_ERROR(added);
  ASSIGN_OR_RETURN(planned->marks, groups_->DraftMarks(options.marks, planned->in_batch));
  planned->record_bytes += AlignedBytes(planned->marks);
  if (planned->record_bytes > kBatchBytesMax + kValueBytesMax / 64) {
    return InvalidArgumentError("a batch of {} bytes; at most {} are allowed",
                                planned->record_bytes, kBatchBytesMax);
  }
  return absl::OkStatus();
}

// True if the value may be stored as a reference. Small values are stored in tables, so they are
// always written out.
bool DBImpl::MayBePart(const Change& change) const {
  return change.part.index != 0 && change.kind == ChangeKind::kSet && has_groups_ &&
         change.value.size() >= options_.value_threshold_bytes &&
         change.value.size() > log::kPartReferenceBytes + change.part.head_bytes;
}

absl::Status DBImpl::AppendMembers(PlannedBatch& planned) {
  auto part = planned.parts.begin();
  for (BatchMember& member : planned.members) {
    member.sequence = log_->active()->NextPosition();
    if (member.is_part()) {
      const log::EncodedReference bytes((part++)->reference);
      RETURN_IF_ERROR(buffer_.Append(member.draft, member.key, bytes.view()));
    } else {
      RETURN_IF_ERROR(buffer_.Append(member.draft, member.key, member.value));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<log::Position>> DBImpl::AppendBatch(PlannedBatch& planned,
                                                                 const WriteOptions& options,
                                                                 WriteCondition* condition) {
  std::vector<BatchMember>& members = planned.members;
  char total[8];
  StoreFixed(total, planned.record_bytes);
  const std::string_view total_view(total, sizeof(total));
  log::RecordDraft header = log::BatchDraft(members.size() + planned.marks.size(), total_view);
  const uint64_t header_bytes = planned.in_batch ? header.aligned_bytes() : 0;

  MutexLock lock(buffer_.mutex(), buffer_.spins());
  RETURN_IF_ERROR(buffer_.MakeRoom({.bytes = planned.record_bytes + header_bytes,
                                    .members = members.size(),
                                    .only_deletes = planned.only_deletes || options.only_replaces},
                                   options.never_wait));
  for (const BatchMember& member : members) {
    if (!buffer_.TakesWrites(member.draft.column_family())) {
      return InvalidArgumentError("no column family {}", member.draft.column_family());
    }
  }
  if (condition != nullptr) {
    const EpochGuard guard;
    RETURN_IF_ERROR(condition->Check(*state_.read_state()));
  }
  if (!groups_->AreThere(planned.parts)) return std::optional<log::Position>();
  // Register the segments with referenced entries before appending, so that flushes and garbage
  // collection keep them.
  for (const FoundPart& part : planned.parts) buffer_.memtables().AddReferred(part.segment);
  log_->Hold();
  if (planned.in_batch) RETURN_IF_ERROR(buffer_.Append(header, {}, total_view));
  RETURN_IF_ERROR(AppendMembers(planned));
  RETURN_IF_ERROR(groups_->AppendMarks(planned.marks));
  RETURN_IF_ERROR(buffer_.WriteHeld());
  for (size_t i = 0; i < members.size(); ++i) {
    if (i % kMembersTogether == 0) {
      const size_t count = std::min(kMembersTogether, members.size() - i);
      Prefetch(buffer_.memtables(), *points_,
               std::span<const BatchMember>(members).subspan(i, count));
    }
    buffer_.Index(members[i].draft, members[i].key, members[i].value, members[i].hash,
                  members[i].sequence);
  }
  // This call makes the whole batch visible.
  if (!members.empty()) state_.SetVisible(members.back().sequence);
  log_->PublishAppended();
  groups_->SetMarks(planned.marks);
  return std::optional<log::Position>(log_->active()->NextPosition());
}

absl::Status DBImpl::Write(const WriteBatch& batch, const WriteOptions& options) {
  return WriteIf(batch, options, /*condition=*/nullptr);
}

absl::Status DBImpl::WriteIf(const WriteBatch& batch, const WriteOptions& options,
                             WriteCondition* condition) {
  if (batch.empty() && options.marks.empty()) return absl::OkStatus();
  PlannedBatch planned;
  RETURN_IF_ERROR(PlanBatch(batch, options, /*with_parts=*/true, &planned));
  RETURN_IF_ERROR(Admit(planned.user_bytes, planned.only_deletes, options));
  if (!claims_.empty() && !options.never_wait) AwaitClaims(batch);
  ASSIGN_OR_RETURN(std::optional<log::Position> end, AppendBatch(planned, options, condition));
  if (!end.has_value()) {
    planned = {};
    RETURN_IF_ERROR(PlanBatch(batch, options, /*with_parts=*/false, &planned));
    ASSIGN_OR_RETURN(end, AppendBatch(planned, options, condition));
  }
  counters_.Add(Counter::kWrites, planned.members.size());
  counters_.Add(Counter::kWriteBytes, planned.user_bytes);
  if (hot_keys_.is_on()) {
    for (const BatchMember& member : planned.members) {
      hot_keys_.NoteWrite(member.draft.column_family(), member.key);
    }
  }
  return FinishWrite(options, *end);
}

}  // namespace nokv
