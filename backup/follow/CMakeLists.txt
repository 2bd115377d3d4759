# The library nokv::backup_follow.
