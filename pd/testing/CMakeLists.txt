# Crash tests of PD on a simulated disk, and the injected faults that these tests must detect.
nokv_test(pd_crash_test
  SOURCES crash_test.cc crash_trial.cc
  DEPS nokv::pd nokv::vfs LABELS crash TIMEOUT 900)

# Builds PD a second time with the faults of pd/injected_fault.h. Not with sanitizers, because the
# faults are errors of logic.
if(NOT NOKV_SANITIZE)
  nokv_library_with_faults(pd MODULES pd_id pd_tso pd_storage pd
    DEPS nokv::base nokv::vfs nokv::db nokv::pd_gc nokv::pd_monitor nokv::pd_schedule nokv::users)

  nokv_test(pd_injected_faults_test
    SOURCES injected_faults_test.cc crash_trial.cc
    DEPS nokv::pd_with_faults TIMEOUT 900)
endif()
