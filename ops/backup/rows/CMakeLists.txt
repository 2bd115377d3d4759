# The interfaces between the sources and the targets of data, and their background jobs.
nokv_library(backup_rows SOURCES background_job.cc progress.cc DEPS nokv::base absl::function_ref)
