# The command table and the command handlers.
nokv_library(gateway_command
    SOURCES additions.cc argument_syntax.cc arguments.cc basic_family.cc bit_commands.cc bitfield_command.cc
    bits.cc block_commands.cc blocking.cc client_commands.cc client_control_commands.cc
    command_commands.cc command_tips.cc connection_commands.cc counter_commands.cc dispatch.cc
    docs_command.cc dump_commands.cc dump_format.cc elements.cc event_classes.cc expiry_commands.cc
    expiry_options.cc floats.cc function_commands.cc function_dump.cc function_store.cc
    geo_commands.cc geo_family.cc geo_search_commands.cc get_keys_command.cc hash_commands.cc
    hash_family.cc hash_scan_commands.cc host.cc hyperloglog_commands.cc hyperloglog_family.cc
    info_command.cc key_commands.cc key_events.cc key_specs.cc latency_commands.cc latency_events.cc
    lcs_command.cc list_blocking_commands.cc list_commands.cc list_end_commands.cc list_family.cc
    listpack.cc member_words.cc memory_commands.cc migrate_command.cc object_commands.cc
    objects.cc outbox.cc pop_request.cc
    pubsub_commands.cc pubsub_family.cc scan_commands.cc scan_options.cc script_calls.cc
    script_commands.cc script_family.cc server_commands.cc server_family.cc set_algebra_commands.cc
    set_command.cc set_family.cc set_type_commands.cc shown_words.cc slow_log.cc slowlog_commands.cc
    sort_command.cc sorted_set_algebra_commands.cc sorted_set_blocking_commands.cc
    sorted_set_commands.cc sorted_set_family.cc sorted_set_pop_commands.cc
    sorted_set_range_commands.cc statistics.cc stream_claim_commands.cc stream_dump.cc
    stream_entry_commands.cc stream_family.cc stream_group_commands.cc stream_info_commands.cc
    stream_read_commands.cc stream_words.cc string_commands.cc strings.cc subscriptions.cc
    swapdb_command.cc table.cc trace.cc tracking.cc tracking_commands.cc turns.cc waiters.cc
    words.cc write_check.cc
  DEPS nokv::base nokv::gateway_keys nokv::gateway_types nokv::resp nokv::script
    absl::btree absl::flat_hash_map absl::flat_hash_set)

nokv_test(gateway_command_test
  SOURCES bit_commands_test.cc block_commands_test.cc command_test.cc
    dump_format_test.cc function_commands_test.cc geo_commands_test.cc hash_commands_test.cc
    hyperloglog_commands_test.cc key_commands_test.cc list_commands_test.cc
    pubsub_commands_test.cc script_commands_test.cc server_commands_test.cc set_commands_test.cc
    sort_command_test.cc sorted_set_commands_test.cc stream_commands_test.cc string_commands_test.cc
    table_test.cc tracking_commands_test.cc waiters_test.cc words_test.cc
  DEPS nokv::gateway_command)
