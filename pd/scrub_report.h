// Translates the status of a scrub to and from the message in which PD learns it.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/scrub_status.h"
#include "proto/meta.pb.h"

#include <cstddef>

namespace nokv::pd {

inline meta::v1::ScrubStatus ScrubReportOf(const ScrubStatus& status) {
  meta::v1::ScrubStatus report;
  report.set_last_pass_ms(status.last_pass_ms);
  report.set_pass_began_ms(status.pass_began_ms);
  report.set_damaged_files(status.damaged_files);
  report.set_last_damage_ms(status.last_damage_ms);
  report.set_last_damage(status.last_damage);
  return report;
}

inline ScrubStatus ScrubStatusOf(const meta::v1::ScrubStatus& report) {
  constexpr size_t kTextBytesMax = 128;
  return {.last_pass_ms = report.last_pass_ms(),
          .pass_began_ms = report.pass_began_ms(),
          .damaged_files = report.damaged_files(),
          .last_damage_ms = report.last_damage_ms(),
          .last_damage = report.last_damage().substr(0, kTextBytesMax)};
}

}  // namespace nokv::pd
