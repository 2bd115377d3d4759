# PD as a group of processes that replicate its records with Raft. No network: that is passed in.
nokv_library(pd_group
  SOURCES address_probe.cc clone.cc fitness.cc
          group.cc joiner.cc links.cc member.cc member_log.cc member_users.cc membership.cc
          record_copy.cc recovery.cc replica.cc membership_plan.cc router.cc leader_state.cc term_writer.cc wire.cc
  DEPS nokv::base nokv::db nokv::pd nokv::pd_service nokv::proto nokv::raft nokv::users)

# tests/simulation/pd tests whole groups.
nokv_test(pd_group_unit_test
  SOURCES links_test.cc member_log_test.cc membership_plan_test.cc
  DEPS nokv::pd_group nokv::vfs)
