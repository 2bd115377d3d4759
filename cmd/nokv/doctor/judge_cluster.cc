#include "cmd/nokv/doctor/judge.h"

#include <algorithm>
#include <cstdlib>

namespace nokv::doctor {
namespace {

constexpr int64_t kClocksDifferMs = 3'000;

// Returns the line for a peer that gives no sign of life.
Line JudgeAbsentPeer(const Plan& plan, const PeerFacts& peer, const std::string& check) {
  const std::string& address = peer.address;
  Line line = {check, kPeerNotListening, address + " refuses the connection",
               "start it; if it runs, compare its --addr with this address"};
  if (peer.reach == Reach::kNameUnknown) {
    line = {check, kPeerNameUnknown, fmt::format("{} is not known: {}", address, peer.detail),
            "correct the name, or add it to DNS; a container has its name only while it runs"};
  } else if (peer.reach == Reach::kNoRoute) {
    line = {check, kPeerNoRoute, fmt::format("{} can't be reached: {}", address, peer.detail),
            "check the address, that its machine runs, and the routes and firewalls on the way"};
  } else if (peer.reach == Reach::kSilent) {
    line = {check, kPeerSilent,
            fmt::format("{} has not replied within {}: {}", address,
                        absl::FormatDuration(plan.timeout), peer.detail),
            "check that its machine and its process run, and that no firewall drops the packets"};
  }
  if (!peer.is_silent_for_pd) return line;
  // The fault is not this machine's, which may even be the replacement.
  return {check, kPeerDown, line.text + "; PD does not hear it either",
          "start it, or remove it from the cluster: see `nokv status`"};
}

Line JudgePeer(const Plan& plan, const PeerFacts& peer) {
  const std::string check = peer.store_id == 0 ? "PD" : fmt::format("store {}", peer.store_id);
  const std::string& address = peer.address;
  switch (peer.reach) {
    case Reach::kAnswers:
      return {check, kFine, address + " answers"};
    case Reach::kOtherProgram:
      return {check, kPeerOtherProgram,
              fmt::format("another program listens on {}: {}", address, peer.detail),
              "correct the address, or stop that program"};
    case Reach::kHandshakeFails:
      return LineOfTlsError(check, kPeerTlsMismatch, peer.detail,
                            "compare the TLS flags of both sides");
    case Reach::kNeedsTls:
      return {check, kPeerTlsMismatch,
              fmt::format("{} does not accept plain text: {}", address, peer.detail),
              "add --tls-ca, --tls-cert and --tls-key, with a --tls-mode other than accept"};
    case Reach::kDenied:
      return {check, kPeerDeniesAccess,
              fmt::format("{} refuses this certificate: {}", address, peer.detail),
              "use a node's certificate, and give all processes the same --tls-node-name"};
    default:
      return JudgeAbsentPeer(plan, peer, check);
  }
}

// Adds what follows from the answers of all members.
void JudgePd(const Plan& plan, const ClusterFacts& facts, Lines& lines) {
  const PeerFacts* first = nullptr;
  bool has_answer = false;
  for (const PeerFacts& peer : facts.peers) {
    if (peer.store_id != 0 || peer.reach != Reach::kAnswers) continue;
    has_answer = true;
    if (peer.cluster_id == 0) continue;
    if (first == nullptr) first = &peer;
    if (peer.cluster_id == first->cluster_id) continue;
    lines.push_back(
        {"PD", kPdClustersDiffer,
         fmt::format("{} belongs to cluster {:016x}, but {} to {:016x}", first->address,
                     first->cluster_id, peer.address, peer.cluster_id),
         "name only the members of one cluster; docs/operate/pd.md says how a member joins"});
  }
  const bool has_problem = std::any_of(lines.begin(), lines.end(), [](const Line& line) {
    return line.finding.level == Level::kProblem;
  });
  // One member of PD must be the first to start.
  if (!has_answer && !has_problem && plan.program != Program::kPd) {
    lines.push_back({"PD", kPdUnreachable, "no member answers, and nothing works without PD",
                     "start PD, or correct its address (--pd-addr)"});
  }
  if (!facts.pd_status.ok()) {
    lines.push_back(
        {"PD", kPdNotServing,
         fmt::format("PD runs, but does not serve: {}", StdView(facts.pd_status.message())),
         first == nullptr ? "run `nokv init` if the cluster is new; if not, mount PD's volume"
                          : "start a majority of its members; `nokv pd-member list` shows them"});
  }
}

Line JudgeClockOfPd(const ClusterFacts& facts) {
  const std::string check = "clock and PD";
  if (!facts.ahead_of_pd_ms) return {check, kNotChecked, "it needs a timestamp from PD"};
  const int64_t ahead_ms = *facts.ahead_of_pd_ms;
  const std::string time = absl::FormatDuration(absl::Milliseconds(std::abs(ahead_ms)));
  if (ahead_ms == 0) return {check, kFine, "the clocks agree"};
  const std::string text =
      fmt::format("this clock is {} {} PD's", time, ahead_ms > 0 ? "ahead of" : "behind");
  if (std::abs(ahead_ms) <= kClocksDifferMs) return {check, kFine, text};
  return {check, kClockDiffers, text, "check NTP on this machine and on those of PD"};
}

}  // namespace

Lines JudgeCluster(const Plan& plan, const ClusterFacts& facts) {
  Lines lines;
  for (const PeerFacts& peer : facts.peers) {
    if (peer.store_id == 0) lines.push_back(JudgePeer(plan, peer));
  }
  JudgePd(plan, facts, lines);
  lines.push_back(JudgeClockOfPd(facts));
  const size_t lines_of_pd = lines.size();
  for (const PeerFacts& peer : facts.peers) {
    if (peer.store_id != 0) lines.push_back(JudgePeer(plan, peer));
  }
  if (lines.size() == lines_of_pd) {
    lines.push_back({"stores", kNotChecked, "neither PD nor --config names another store"});
  }
  return lines;
}

}  // namespace nokv::doctor
