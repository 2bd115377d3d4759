# The interfaces between the sources and the targets of data.
nokv_library(backup_rows SOURCES progress.cc DEPS nokv::base absl::function_ref)
