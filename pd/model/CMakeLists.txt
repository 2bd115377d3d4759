# The state of stores and regions: values and pure decisions.
nokv_library(pd_model
  SOURCES admission.cc pinned_boundaries.cc cluster.cc health.cc hot_keys.cc joining.cc region_index.cc
          region_report.cc region_tree.cc restore.cc scheduling.cc spare_voters.cc store.cc
          replacement.cc store_comparison.cc store_links.cc lost_regions.cc
  DEPS nokv::region)

nokv_test(pd_model_test
  SOURCES admission_test.cc cluster_test.cc cluster_version_test.cc health_test.cc joining_test.cc
          known_faults_test.cc lost_store_test.cc model_test.cc splits_test.cc
          replacement_test.cc store_comparison_test.cc store_links_test.cc
  DEPS nokv::pd_model)
