# The file system interface: the machine's files, files in memory with crashes, injected faults.
nokv_library(vfs
  SOURCES descriptor_reserve.cc fault_file_system.cc mem_disk.cc mem_file_system.cc mem_image.cc mem_tree.cc path.cc
    polled_read.cc posix_file_system.cc posix_io.cc posix_lock.cc posix_mapping.cc posix_segment_file.cc
    posix_read_queue.cc reopening_file.cc whole_file.cc directories.cc direct_reads.cc
  DEPS nokv::base)

nokv_test(vfs_test
  SOURCES direct_reads_test.cc fault_file_system_test.cc file_system_test.cc
    mem_file_system_test.cc polled_read_test.cc posix_file_system_test.cc scratch_directory.cc
  DEPS nokv::vfs SANITIZE address thread)
if(TARGET vfs_test)
  nokv_skippable_test(vfs_test direct_reads disk mount)
endif()
