#include "tests/simulation/cluster/client_host.h"

#include "percolator/client/testing/as_user.h"
#include "tests/simulation/cluster/watched_network.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::simulation {

struct ClientHost::Process : Machine::Process {
  Process(Machine& machine, absl::Duration attempt_timeout)
      : Machine::Process(machine),
        network(machine.world(), machine.host()),
        pd(machine.world().calls, machine.world().services, machine.host()),
        timer(machine.world().queue, machine.host()),
        client({.network = network, .pd = pd, .timer = timer, .clock = clock, .executor = executor},
               {.seed = random.Next(), .attempt_timeout = attempt_timeout}) {}

  // Returns the client of a user. `client` then stands for the stores' clients, which settle locks.
  client::Client& SignIn(absl::Duration attempt_timeout) {
    as_user = std::make_unique<client::AsUser>(
        client::Dependencies{
            .network = network, .pd = pd, .timer = timer, .clock = clock, .executor = executor},
        client, client::UserWith({{.prefix = "", .may_read = true, .may_write = true}}));
    restricted = std::make_unique<client::Client>(
        as_user->dependencies(),
        client::ClientOptions{.seed = random.Next(), .attempt_timeout = attempt_timeout});
    return *restricted;
  }

  WatchedNetwork network;
  SimPdClient pd;
  SimTimer timer;
  client::Client client;
  std::unique_ptr<client::AsUser> as_user = {};
  std::unique_ptr<client::Client> restricted = {};
  std::vector<std::unique_ptr<User>> users = {};
};

ClientHost::ClientHost(World& world, uint64_t number, ClientHostOptions options)
    : machine_(world, ClientHostId(number)), number_(number), options_(std::move(options)) {
  Make();
}

ClientHost::~ClientHost() = default;

void ClientHost::Make() {
  running_ = std::make_unique<Process>(machine_, options_.attempt_timeout);
  client::Client& used =
      options_.is_restricted ? running_->SignIn(options_.attempt_timeout) : running_->client;
  for (uint64_t i = 0; i < options_.users; ++i) {
    running_->users.push_back(options_.new_user({.world = machine_.world(),
                                                 .host = machine_.host(),
                                                 .client = used,
                                                 .number = number_ * 100 + i}));
  }
}

void ClientHost::Start() {
  if (!is_up()) Make();
  for (const auto& user : running_->users) rests_ ? user->Rest() : user->Start();
}

void ClientHost::Stop(Death death) {
  machine_.BeginDeath(*running_, death);
  running_.reset();
  machine_.EndDeath(death);
}

void ClientHost::PauseMachine(absl::Duration duration) {
  if (is_up()) running_->clock.PauseMachine(machine_.host(), duration);
}

void ClientHost::Rest() {
  rests_ = true;
  if (!is_up()) return;
  for (const auto& user : running_->users) user->Rest();
}

bool ClientHost::is_idle() const {
  return is_up() && std::none_of(running_->users.begin(), running_->users.end(),
                                 [](const auto& user) { return user->is_busy(); });
}

void ClientHost::ReadAll() { running_->users.front()->ReadAll(); }

}  // namespace nokv::simulation
