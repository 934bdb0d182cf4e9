# Reads cmake/module_deps.txt into graftd_module_lines.
file(STRINGS ${PROJECT_SOURCE_DIR}/cmake/module_deps.txt graftd_module_lines REGEX "^[a-z]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cmake/module_deps.txt)

# graftd_find_owner(VARIABLE PREFIX PATH)
# Stores the value of PREFIX_FOLDER for the longest FOLDER that contains PATH or is equal to it.
function(graftd_find_owner variable prefix path)
  while(NOT DEFINED ${prefix}_${path})
    cmake_path(GET path PARENT_PATH path)
  endwhile()
  set(${variable} ${${prefix}_${path}} PARENT_SCOPE)
endfunction()
