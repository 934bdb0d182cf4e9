# Most of what a source costs to compile is the same as for its neighbours: Beast, CLI11, Boost.JSON,
# and the variants of the core, 5 to 15 s a translation unit. So all presets but dev compile the
# sources of a library or of a test program as one, which takes a third of the time. The price: names
# in the unnamed namespaces of one room have to differ, and a forgotten include shows in dev only.

# graftd_join(VARIABLE NAME [OPTION_OF_GCC...]): the sources in VARIABLE become one, joined/NAME.cpp.
function(graftd_join variable name)
  set(lines "")
  list(LENGTH ${variable} count)
  if(CMAKE_BUILD_TYPE STREQUAL "Debug" OR count LESS 2)
    return()
  endif()
  # By relative names, so that ccache knows it in another clone.
  foreach(source IN LISTS ${variable})
    get_filename_component(source ${source} ABSOLUTE)
    file(RELATIVE_PATH source ${PROJECT_SOURCE_DIR} ${source})
    string(APPEND lines "#include \"${source}\"\n")
  endforeach()
  set(joined ${PROJECT_BINARY_DIR}/joined/${name}.cpp)
  file(CONFIGURE OUTPUT ${joined} CONTENT "${lines}" @ONLY)
  # GCC takes what is joined for headers, where a type without a name for others would be a mistake.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set_property(SOURCE ${joined} PROPERTY COMPILE_OPTIONS -Wno-subobject-linkage ${ARGN})
  endif()
  set(${variable} ${joined} PARENT_SCOPE)
endfunction()
