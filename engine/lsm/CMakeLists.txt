# The log-structured merge tree: memtables, versions, the manifest, and what flush and compaction do.
nokv_library(lsm
  SOURCES compaction_job.cc compaction_picker.cc internal_iterator.cc key_order.cc key_tree.cc
    level_iterator.cc manifest.cc memtable.cc memtable_source.cc placement.cc range_tombstones.cc
    seek_cost.cc value_order.cc version.cc version_edit.cc version_filter.cc
  DEPS nokv::base nokv::vfs nokv::log nokv::table)

nokv_test(lsm_test
  SOURCES compaction_job_test.cc compaction_picker_test.cc internal_iterator_test.cc key_tree_test.cc
    level_iterator_test.cc manifest_test.cc memtable_test.cc placement_test.cc
    range_tombstones_test.cc value_reader_index_test.cc version_edit_test.cc version_filter_test.cc
  DEPS nokv::lsm SANITIZE address thread)
