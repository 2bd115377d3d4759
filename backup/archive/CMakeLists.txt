# The library nokv::backup_archive.
