#include "pd/group/leader_state.h"

#include "pd/timestamp.h"

#include <algorithm>

namespace nokv::pd {
namespace {

// Each election in a row may move the time mark ahead by this much.
constexpr uint64_t kGroupReserveMs = 20;

std::vector<std::string> MembersWithoutTls(const LeaderState::Parts& parts) {
  const auto requires_tls = [](const meta::v1::ProcessSecurity& security) {
    return security.tls_mode() == meta::v1::TLS_MODE_REQUIRE;
  };
  if (parts.group == nullptr) {
    if (parts.env.security && requires_tls(parts.env.security())) return {};
    return {"PD at " + parts.options.address};
  }
  std::vector<std::string> names;
  const v1::MembersResponse view = parts.group->Read(&Replica::members);
  for (const v1::MemberStatus& row : view.members()) {
    if (requires_tls(row.security())) continue;
    names.push_back(fmt::format("PD member {} at {}{}", row.member().id(), row.member().address(),
                                row.is_silent() ? " (it doesn't answer)" : ""));
  }
  return names;
}

}  // namespace

absl::StatusOr<std::unique_ptr<LeaderState>> LeaderState::Open(const Parts& parts,
                                                               raft::Term number) {
  SavedState saved;
  RETURN_IF_ERROR(parts.storage->Load(&saved));
  PlacementOptions options = parts.options.placement;
  std::shared_ptr<TermWriter> writer;
  std::shared_ptr<StateWriter> saves = parts.storage;
  if (parts.group != nullptr) {
    options.timestamps.window_ms = kGroupWindowMs;
    options.timestamps.reserve_ms = kGroupReserveMs;
    writer = std::make_shared<TermWriter>(*parts.group, number);
    saves = writer;
  }
  const MemberEnvironment& env = parts.env;
  std::unique_ptr<PlacementDriver> driver =
      PlacementDriver::Resume(options,
                              {.files = env.files,
                               .clock = parts.group != nullptr ? parts.group->clock() : env.clock,
                               .random = env.random,
                               .executor = env.executor,
                               .database_executor = env.database_executor},
                              std::move(saves), saved);
  RETURN_IF_ERROR(driver->Bootstrap(parts.options.first_regions).status());
  // A lead beyond the window comes from a wrong clock, and waiting for that could take hours.
  const uint64_t wait_ms =
      std::min(driver->GetStats().timestamp_lead_ms, options.timestamps.window_ms);
  std::unique_ptr<LeaderState> state(
      new LeaderState(parts, number, std::move(writer), std::move(driver)));
  state->mark_reached_nanos_ = env.clock.MonotonicNanos() + wait_ms * 1'000'000;
  return state;
}

LeaderState::LeaderState(const Parts& parts, raft::Term number, std::shared_ptr<TermWriter> writer,
                         std::unique_ptr<PlacementDriver> driver)
    : parts_(parts),
      number_(number),
      writer_(std::move(writer)),
      driver_(std::move(driver)),
      service_(std::in_place, *driver_, parts.env.executor,
               ServiceOptions{.members_without_tls = [this] { return MembersWithoutTls(parts_); }}),
      membership_({.driver = *driver_,
                   .group = parts.group,
                   .address = parts.options.address,
                   .wants_group = parts.wants_group}) {}

LeaderState::~LeaderState() {
  service_.reset();
  if (writer_ != nullptr || !parts_.wants_group) return;
  // The group continues at the time mark. Give back the rest of the long window of a single PD, so
  // that the group needn't wait. After an error the higher mark stays, which is safe.
  const absl::StatusOr<TimestampRange> last = driver_->GetTimestamps(1);
  driver_.reset();
  if (last.ok()) parts_.storage->SaveTimeMark(PhysicalMs(last->first) + 1).IgnoreError();
}

void LeaderState::Renumber(raft::Term number) {
  number_ = number;
  writer_->set_term(number);
}

}  // namespace nokv::pd
