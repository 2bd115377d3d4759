# The library nokv::backup_import.
