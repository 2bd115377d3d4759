# The state that the gateway keeps about its clients.
nokv_library(gateway_clients
  SOURCES event_classes.cc latency_events.cc outbox.cc slow_log.cc statistics.cc subscriptions.cc
    tracking.cc turns.cc waiters.cc
  DEPS nokv::base nokv::gateway_keys nokv::gateway_text nokv::resp
    absl::btree absl::flat_hash_map absl::flat_hash_set)
