# Bundles the web UI and embeds it in the binary (see embed_ui.cmake). The files are globbed, because
# a file that is missing from an explicit list would be noticed only in a browser.
find_program(ESBUILD esbuild REQUIRED)
find_program(ZOPFLI zopfli REQUIRED)
set(ui_directory ${PROJECT_SOURCE_DIR}/viz/ui)
file(GLOB_RECURSE ui_files CONFIGURE_DEPENDS ${ui_directory}/*.html ${ui_directory}/*.css
     ${ui_directory}/*.js)
set(ui_assets ${PROJECT_BINARY_DIR}/ui_assets.cpp)
add_custom_command(
  OUTPUT ${ui_assets}
  COMMAND
    ${CMAKE_COMMAND} -D SOURCE_DIR=${ui_directory} -D BUNDLE_DIR=${PROJECT_BINARY_DIR}/ui
    -D OUTPUT=${ui_assets} -D ESBUILD=${ESBUILD} -D ZOPFLI=${ZOPFLI}
    -P ${PROJECT_SOURCE_DIR}/cmake/embed_ui.cmake
  DEPENDS ${ui_files} ${PROJECT_SOURCE_DIR}/cmake/embed_ui.cmake
  COMMENT "Bundling the web UI"
  VERBATIM)
target_sources(graftd_viz_server PRIVATE ${ui_assets})
