# Decides which regions split and merge, and which leaders and replicas move (pure code), and tracks
# the operators that carry this out.
nokv_library(pd_schedule
  SOURCES agenda.cc drain_check.cc growth.cc leader_balance.cc load.cc operator.cc
          region_command.cc region_merges.cc region_splits.cc region_state.cc replica_balance.cc
          replica_moves.cc replica_placement.cc replica_repair.cc replica_spread.cc
          replica_surplus.cc store_weights.cc
  DEPS nokv::base nokv::pd_model)

nokv_test(pd_schedule_test
  SOURCES drain_check_test.cc leader_balance_test.cc operator_test.cc region_command_test.cc
          region_merges_test.cc region_splits_test.cc replica_balance_test.cc
          replica_placement_test.cc replica_repair_test.cc
  DEPS nokv::pd_schedule)
