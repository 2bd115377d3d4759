add_subdirectory(users)
if(NOKV_DAEMONS OR NOKV_CLUSTER)  # These need OpenSSL.
  add_subdirectory(sign_in)
  add_subdirectory(tls)
endif()
