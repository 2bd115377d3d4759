# The library nokv::backup_cluster.
