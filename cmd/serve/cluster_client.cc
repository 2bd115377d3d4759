#include "cmd/serve/cluster_client.h"

#include "lib/net/grpc/poller_executor.h"

namespace nokv::serve {

ClusterClient::ClusterClient(const ClusterClientOptions& options, Clock& clock,
                             const std::shared_ptr<net::Poller>& poller)
    : executor_(net::NewPollerExecutor(poller)),
      timer_(clock, *executor_),
      network_({.seed = options.seed, .credentials = options.credentials}, *executor_, clock,
               poller),
      local_(options.store_address, network_, *executor_, clock),
      pd_({.address = options.pd_address,
           .cluster_id = options.cluster_id,
           .remembered_members = options.remembered_pd_members,
           .credentials = options.credentials},
          *executor_, clock, poller),
      client_(
          {.network = local_, .pd = pd_, .timer = timer_, .clock = clock, .executor = *executor_},
          {.seed = options.seed}),
      system_client_(
          {.network = local_, .pd = pd_, .timer = timer_, .clock = clock, .executor = *executor_},
          {.seed = options.seed + 1, .key_owner = mvcc::KeyOwner::kSystem}) {}

}  // namespace nokv::serve
