# The event loop: reads commands from sockets and passes them to the backend in batches.
nokv_library(gateway_server
  SOURCES announcer.cc batch_report.cc batch_sharing.cc batch_waits.cc batches.cc client_batch.cc
    connection.cc delivery.cc followers.cc invalidations.cc peer_links.cc reply_sender.cc server.cc
    shared_calls.cc socket_calls.cc transfers.cc wakeups.cc exports.cc rdb_file.cc key_polls.cc
    tls/admission.cc tls/handshakes.cc tls/tls_filter.cc ports.cc
    field_sweep.cc receipts.cc
    buffer_turns.cc client_memory.cc memory_plan.cc rdb_stream.cc users/user_work.cc
  DEPS nokv::gateway_command nokv::resp nokv::base nokv::sign_in nokv::tls nokv::users nokv::vfs
    PkgConfig::URING nokv::socket)

nokv_test(gateway_server_test
  SOURCES announcer_test.cc batch_report_test.cc client_batch_test.cc handovers_test.cc
    messages_test.cc migrate_test.cc server_test.cc shared_calls_test.cc tracking_test.cc wakeups_test.cc
    eviction_test.cc
    client_memory_test.cc exports_test.cc users/user_work_test.cc tls/tls_test.cc
  DEPS nokv::gateway_backend nokv::gateway_server SANITIZE thread)
if(TARGET gateway_server_test)
  nokv_skippable_test(gateway_server_test io_uring)
  if(NOKV_SANITIZER STREQUAL "thread")  # It is the longest test there, so it starts first.
    set_tests_properties(gateway_server_test PROPERTIES COST 45)
  endif()
endif()

nokv_test(gateway_exports_threads_test
  SOURCES exports_threads_test.cc
  DEPS nokv::gateway_backend nokv::gateway_server SANITIZE address thread)
