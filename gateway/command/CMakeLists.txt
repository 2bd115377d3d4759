# The command table and the command handlers.
nokv_library(gateway_command
  SOURCES
    arguments.cc basic_family.cc blocking.cc dispatch.cc elements.cc host.cc key_events.cc
    key_specs.cc key_traffic.cc memory_budget.cc objects.cc pop_request.cc referrals.cc
    scan_options.cc shown_words.cc strings.cc table.cc trace.cc write_check.cc key_usage.cc
    endpoints.cc host/seniority.cc
    access/acl_commands.cc access/acl_family.cc access/checks.cc access/command_catalog.cc
    access/sessions.cc access/user_commands.cc
    admin/argument_syntax.cc admin/command_commands.cc admin/command_tips.cc admin/docs_command.cc
    admin/get_keys_command.cc admin/info_command.cc admin/latency_commands.cc
    admin/memory_commands.cc admin/server_commands.cc admin/server_family.cc
    admin/save_commands.cc admin/slowlog_commands.cc
    connection/block_commands.cc connection/client_commands.cc connection/client_control_commands.cc
    connection/connection_commands.cc connection/tracking_commands.cc
    discovery/cluster_commands.cc discovery/discovery_family.cc discovery/sentinel_commands.cc
    effects/additions.cc effects/member_words.cc
    geo/geo_commands.cc geo/geo_family.cc geo/geo_search_commands.cc
    hashes/field_expiry_commands.cc hashes/field_options.cc
    hashes/hash_commands.cc hashes/hash_family.cc hashes/hash_scan_commands.cc
    host/configuration.cc host/gateway_membership.cc host/limit_settings.cc host/saves.cc
    host/sentinel_view.cc
    keys/dump_commands.cc keys/expiry_commands.cc keys/key_commands.cc keys/migrate_command.cc
    keys/object_commands.cc keys/scan_commands.cc keys/sort_command.cc keys/swapdb_command.cc
    lists/list_blocking_commands.cc lists/list_commands.cc lists/list_end_commands.cc
    lists/list_family.cc
    pubsub/pubsub_commands.cc pubsub/pubsub_family.cc
    scripts/function_commands.cc scripts/function_store.cc scripts/script_calls.cc
    scripts/script_commands.cc scripts/script_family.cc scripts/shared_scripts.cc
    sets/set_algebra_commands.cc sets/set_family.cc sets/set_type_commands.cc
    sorted_sets/sorted_set_algebra_commands.cc sorted_sets/sorted_set_blocking_commands.cc
    sorted_sets/sorted_set_commands.cc sorted_sets/sorted_set_family.cc
    sorted_sets/sorted_set_pop_commands.cc sorted_sets/sorted_set_range_commands.cc
    streams/stream_claim_commands.cc streams/stream_entry_commands.cc streams/stream_family.cc
    streams/stream_group_commands.cc streams/stream_info_commands.cc streams/stream_read_commands.cc
    streams/stream_words.cc
    strings/bit_commands.cc strings/bitfield_command.cc strings/bits.cc strings/counter_commands.cc
    strings/expiry_options.cc strings/hyperloglog_commands.cc strings/hyperloglog_family.cc
    strings/lcs_command.cc strings/set_command.cc strings/string_commands.cc
  DEPS nokv::base nokv::gateway_acl nokv::gateway_clients nokv::gateway_keys nokv::gateway_rdb
    nokv::gateway_text nokv::gateway_types nokv::hot nokv::resp nokv::script nokv::sign_in
    nokv::users absl::btree absl::flat_hash_map absl::flat_hash_set nokv::socket)

# One program also has the tests of the small folders beside this one. Some of them run commands.
nokv_test(gateway_command_test
  SOURCES
    command_test.cc key_traffic_test.cc long_elements_test.cc memory_budget_test.cc table_test.cc
    ../clients/waiters_test.cc ../rdb/dump_format_test.cc ../text/words_test.cc
    ../acl/acl_test.cc access/checks_test.cc
    admin/newer_commands_test.cc admin/server_commands_test.cc
    connection/block_commands_test.cc connection/tracking_commands_test.cc
    discovery/discovery_commands_test.cc
    geo/geo_commands_test.cc
    hashes/hash_commands_test.cc
    host/gateway_membership_test.cc host/saves_test.cc
    keys/key_commands_test.cc keys/sort_command_test.cc
    lists/list_commands_test.cc
    pubsub/pubsub_commands_test.cc
    scripts/function_commands_test.cc scripts/script_commands_test.cc
    sets/set_commands_test.cc
    sorted_sets/sorted_set_commands_test.cc
    streams/stream_commands_test.cc
    strings/bit_commands_test.cc strings/hyperloglog_commands_test.cc
    strings/long_strings_test.cc strings/string_commands_test.cc
  DEPS nokv::gateway_command SANITIZE address)
