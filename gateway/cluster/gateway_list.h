// Lets the gateways of a cluster find each other through records in the cluster itself.
//
// Each gateway has a record with its address and its token. It writes the record again every
// kRenewal, and the record expires after kLease. So after a gateway has ended, its record vanishes.
// For stores and PD these are ordinary keys, so all of their versions support this.
//
//   record = FF 'm' id -> 1 token address        id: 8 bytes; token: kTokenBytes
//   format = FF 'm' id 'f' -> version:u8 flags:u8 machine
//   version                                      the newest format of Redis data that it reads
//   flags  = 1 if it checks the stored users     older gateways neither write nor read this byte
//   flush  = FF 'm' "flush" -> nothing           its commit timestamp is the epoch of the scripts
//   order  = FF 'm' "seniority of " name -> text see command/host/seniority.h; by --sentinel-name
//
// A gateway without a record of its format reads format 3. Such gateways ignore these records.
//
// Thread-safety: none; the caller waits.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/status.h"
#include "gateway/backend/format_record.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/client.h"

#include <absl/time/time.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace nokv::cluster {

struct GatewayRecord {
  uint64_t id = 0;
  std::string address;   // Where the other gateways reach it.
  std::string token;     // kTokenBytes long. Gateways that connect to this one must send it.
  bool is_there = true;  // False: the record vanished less than kLease ago.
  int format_max = backend::kFormatWithJournals;  // The newest format of Redis data that it reads.
  bool knows_users = false;
  std::string machine = {};  // The IP address from which it reaches PD; empty if that is unknown.
  uint64_t renewals = 0;     // How often the reader of the list has found the record renewed.

  bool operator==(const GatewayRecord&) const = default;
};

class GatewayList {
 public:
  static constexpr size_t kTokenBytes = 40;
  static constexpr size_t kGatewaysMax = 1000;
  static constexpr absl::Duration kLease = absl::Seconds(15);
  static constexpr absl::Duration kRenewal = absl::Seconds(5);

  // All arguments must outlive this object. `client` must be for system keys
  // (mvcc::KeyOwner::kSystem).
  GatewayList(client::Client& client, Executor& executor, Clock& clock, GatewayRecord own)
      : client_(client, executor), clock_(clock), own_(std::move(own)) {}

  // Renews this gateway's record if it is time, and returns the records of the other gateways.
  // Includes records that vanished less than kLease ago: while the cluster is unavailable, gateways
  // can't renew them.
  absl::StatusOr<std::vector<GatewayRecord>> Meet();

  // Returns the newest format of Redis data that this gateway and all from the last Meet() read.
  int CommonFormat() const;

  // The epoch of the scripts as of the last Meet(); 1 before the first SCRIPT FLUSH.
  uint64_t script_epoch() const { return script_epoch_; }

  static std::string FlushKey();

  // Returns the record as of the last Meet(), or nothing.
  std::string Seniority(const std::string& service) const;

  absl::Status StoreSeniority(const std::string& service, std::string order);

  // Removes this gateway's records.
  void Leave();

 private:
  struct Known {
    GatewayRecord record;
    uint64_t seen_nanos = 0;
    mvcc::Timestamp written = {};
  };

  absl::Status Renew();

  client::BlockingClient client_;
  Clock& clock_;
  const GatewayRecord own_;
  uint64_t renewed_nanos_ = 0;  // 0: never.
  std::map<uint64_t, Known> known_;
  uint64_t script_epoch_ = 1;
  std::map<std::string, std::string> seniorities_;  // By key.
};

}  // namespace nokv::cluster
