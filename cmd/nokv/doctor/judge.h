// Says what the facts mean for the program of a plan. README.md gives the source of each threshold.
//
// Thread-safety: pure functions.
#pragma once

#include "cmd/nokv/doctor/facts.h"
#include "cmd/nokv/doctor/findings.h"
#include "cmd/nokv/doctor/plan.h"

#include <string>
#include <vector>

namespace nokv::doctor {

Lines JudgeDisk(const Plan& plan, const DiskFacts& facts);

Lines JudgeLimits(const Plan& plan, const LimitFacts& facts);

// Returns how many peers the doctor may call at the same time. With 0, gRPC itself would exceed a
// limit and end the process.
size_t CallsWithin(const LimitFacts& facts);

Line JudgeClock(const ClockFacts& facts);

// `facts` has one item for each port of the plan.
Lines JudgePorts(const Plan& plan, const std::vector<PortFacts>& facts);

Lines JudgeTls(const Plan& plan, const TlsFacts& facts, uint64_t now_ms);

// True if clients accept the certificate from a server that they call by this name or IP address.
bool IsValidForHost(const tls::Description& certificate, const std::string& host);

Lines JudgeCluster(const Plan& plan, const ClusterFacts& facts);

// Returns a line for an error of lib/net/tls, whose messages are "CAUSE; NEXT STEP". `next_step`
// is for a message without one.
Line LineOfTlsError(const std::string& check, const Finding& finding, std::string_view message,
                    const std::string& next_step);

}  // namespace nokv::doctor
