# Serves the pages. Their files are compiled into the programs, so an installation needs no more.
find_file(NOKV_CHART_JS chart.min.js
  PATHS /usr/share/javascript/chart.js NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH
  DOC "The file chart.min.js of Chart.js 3.9")
if(NOT NOKV_CHART_JS)
  message(FATAL_ERROR "The pages need Chart.js 3.9. Run deploy/install_deps.sh, or name its file "
    "with -DNOKV_CHART_JS=PATH.")
endif()

set(web ${PROJECT_SOURCE_DIR}/ops/dashboard/web)
file(GLOB files CONFIGURE_DEPENDS ${web}/*.css ${web}/*.html ${web}/*.js ${web}/*.svg)
set(assets ${CMAKE_CURRENT_BINARY_DIR}/assets.cc)
add_custom_command(OUTPUT ${assets}
  COMMAND ${CMAKE_COMMAND} "-DFILES=${files}" -DCHART_JS=${NOKV_CHART_JS} -DOUTPUT=${assets}
    -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${files} ${NOKV_CHART_JS} embed.cmake
  VERBATIM)
set_source_files_properties(${assets} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

nokv_library(site
  SOURCES series.cc site.cc ${assets}
  DEPS nokv::base nokv::daemon nlohmann_json::nlohmann_json
  PRIVATE_DEPS nokv::text)
nokv_test(site_test SOURCES series_test.cc site_test.cc DEPS nokv::site)
