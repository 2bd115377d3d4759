# The consensus core. It depends only on base: no files, threads, clocks, protobuf or network.
nokv_library(raft
  SOURCES config_change.cc election.cc follower.cc inflights.cc log.cc lost_leader.cc membership.cc
          message.cc options.cc payload.cc progress.cc quorum.cc raft.cc read_index.cc reads.cc
          replication.cc step.cc
  DEPS nokv::base absl::core_headers absl::function_ref absl::inlined_vector)

if(NOT NOKV_TESTS)
  return()
endif()

nokv_test(raft_test
  SOURCES config_change_test.cc hostile_test.cc log_test.cc progress_test.cc quorum_test.cc
          raft_test.cc read_index_test.cc
  DEPS nokv::raft_testing SANITIZE address)
if(NOT NOKV_SANITIZE)  # A sanitizer has its own allocator.
  nokv_test(raft_memory_test SOURCES memory_test.cc DEPS nokv::raft_testing)
endif()
nokv_test(raft_script_test SOURCES script_test.cc DEPS nokv::raft_testing SANITIZE address)
target_compile_definitions(raft_script_test PRIVATE
  NOKV_RAFT_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")

# Test peers with in-memory disks, and the invariants that the scripts, the explorer and the
# simulation check.
nokv_library(raft_testing
  SOURCES testing/clients.cc testing/explorer.cc testing/invariants.cc
    testing/memory_disk.cc testing/network.cc testing/node.cc testing/peer_states.cc
    testing/script.cc testing/script_group.cc testing/simulation.cc testing/world.cc
  DEPS nokv::raft absl::flat_hash_map absl::flat_hash_set absl::inlined_vector)

nokv_test(raft_simulation_test SOURCES simulation_test.cc DEPS nokv::raft_testing
  LABELS sim TIMEOUT 900 SANITIZE address)
nokv_test(raft_explorer_test SOURCES explorer_test.cc DEPS nokv::raft_testing
  LABELS sim TIMEOUT 900)

# Builds the core a second time with the faults of injected_fault.h. Not with sanitizers, because
# the faults break the rules of Raft, not memory safety.
if(NOT NOKV_SANITIZE)
  nokv_library_with_faults(raft MODULES raft raft_testing
    DEPS nokv::base absl::flat_hash_map absl::flat_hash_set absl::function_ref absl::inlined_vector)

  nokv_test(raft_injected_faults_test SOURCES injected_faults_test.cc DEPS nokv::raft_with_faults
    TIMEOUT 900)
endif()
