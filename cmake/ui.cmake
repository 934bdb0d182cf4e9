# The page is compiled in, packed. Its files are whatever is there: a page has many, and one that is
# forgotten in a list is missed only in a browser.
find_program(ESBUILD esbuild REQUIRED)
find_program(ZOPFLI zopfli REQUIRED)
set(page ${PROJECT_SOURCE_DIR}/viz/ui)
file(GLOB_RECURSE page_files CONFIGURE_DEPENDS ${page}/*.html ${page}/*.css ${page}/*.js)
list(FILTER page_files EXCLUDE REGEX "/ui/test/")
set(page_source ${PROJECT_BINARY_DIR}/page_assets.cpp)
add_custom_command(
  OUTPUT ${page_source}
  COMMAND
    ${CMAKE_COMMAND} -D PAGE=${page} -D PACKED=${PROJECT_BINARY_DIR}/page -D OUTPUT=${page_source} -D
    ESBUILD=${ESBUILD} -D ZOPFLI=${ZOPFLI} -P ${PROJECT_SOURCE_DIR}/cmake/embed_ui.cmake
  DEPENDS ${page_files} ${PROJECT_SOURCE_DIR}/cmake/embed_ui.cmake
  COMMENT "Packing the page"
  VERBATIM)
target_sources(graftd_viz_server PRIVATE ${page_source})

