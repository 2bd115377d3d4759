# Redis's access control lists: rules, their descriptions, and the check of a command.
nokv_library(gateway_acl
  SOURCES catalog.cc denial_log.cc grant_selectors.cc permissions.cc rules.cc selector.cc
    acl_file.cc user_edit.cc
  DEPS nokv::base nokv::gateway_text nokv::resp nokv::sign_in nokv::users)
