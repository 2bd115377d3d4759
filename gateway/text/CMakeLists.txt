# Words, patterns and numbers as Redis reads them.
nokv_library(gateway_text SOURCES floats.cc words.cc)
