# The library nokv::backup_embedded.
