# Text for people, which the commands and the pages share.
nokv_library(text SOURCES text.cc DEPS nokv::base)
nokv_test(text_test SOURCES text_test.cc DEPS nokv::text)

if(TARGET nokv::gateway_backend)
  nokv_library(stored_key
    SOURCES stored_key.cc
    DEPS nlohmann_json::nlohmann_json
    PRIVATE_DEPS nokv::gateway_backend nokv::text)
endif()
