# Finds the keys that are used most, and limits the writes of one key.
nokv_library(hot SOURCES hot_keys.cc sampler.cc top_keys.cc write_limit.cc DEPS nokv::base)

nokv_test(hot_test SOURCES hot_keys_test.cc write_limit_test.cc DEPS nokv::hot)
