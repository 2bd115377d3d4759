// The daemons' own code reads the flags, so the doctor checks exactly what they would use.
#include "cmd/nokv/doctor/plan.h"
#include "cmd/pd/settings.h"
#include "cmd/serve/settings.h"

namespace nokv::doctor {
namespace {

template <typename Settings>
absl::Status TakeSharedSettings(const Settings& settings, Plan& plan) {
  plan.directory = settings.workdir;
  plan.tls = settings.tls;
  ASSIGN_OR_RETURN(const net::Address address, net::ParseAddress(settings.listen_address));
  plan.ports.push_back({.flag = "--addr", .address = address});
  if (settings.metrics_address) {
    plan.ports.push_back({.flag = "--metrics-addr", .address = *settings.metrics_address});
  }
  return absl::OkStatus();
}

template <typename DaemonWords>
DaemonWords SharedWords(const Words& words) {
  DaemonWords given;
  given.config = words.config;
  given.scope = words.scope;
  given.workdir = words.workdir.value_or("");
  given.addr = words.addr;
  given.advertise_addr = words.advertise_addr;
  given.metrics_addr = words.metrics_addr;
  given.tls = words.tls;
  return given;
}

}  // namespace

absl::Status AddNodeSettings(const Words& words, const config::Topology* topology, Plan& plan) {
  if (plan.program == Program::kPd) {
    if (!words.pd_addr.empty()) {
      return InvalidArgumentError("--pd-addr is no flag of PD: name other members with --join");
    }
    auto given = SharedWords<placement::Words>(words);
    given.join = words.join;
    given.member = words.member;
    given.host_name = words.host_name;
    ASSIGN_OR_RETURN(const placement::Settings settings, placement::Interpret(given, topology));
    plan.own_address = settings.address;
    plan.pd_addresses = settings.join;
    std::erase(plan.pd_addresses, plan.own_address);
    return TakeSharedSettings(settings, plan);
  }
  // --memory is left out, because too much of it is a finding and not a wrong command line.
  auto given = SharedWords<serve::Words>(words);
  given.store_id = words.store_id;
  given.pd_addr = words.pd_addr;
  given.peers = words.peers;
  ASSIGN_OR_RETURN(const serve::Settings settings, serve::Interpret(given, topology));
  plan.own_address = settings.store.address;
  plan.own_store_id = words.store_id;
  plan.pd_addresses = AddressesIn(settings.pd_address);
  plan.stores.insert(settings.addresses.begin(), settings.addresses.end());
  return TakeSharedSettings(settings, plan);
}

}  // namespace nokv::doctor
