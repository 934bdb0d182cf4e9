# cmake/rooms.txt names the rooms and what each uses. Here each becomes a library of all the sources
# in its folder, which links what it uses and nothing else: graftd_net_http, and graftd_net_words for
# the files directly in net/.

# Beast and CLI11 cost 5 to 15 s a translation unit: all presets but dev join the sources of these
# rooms, and compile each of the others by itself. log.cpp is left out of that: spdlog costs as much,
# and nobody else includes it.
set(graftd_joined net/http net/grpc net/peers net/events viz/server cmd/cli cmd/node cmd/bench
                  cmd/migrate cmd/client)

set(outside_store SQLite::SQLite3 Threads::Threads)
set(outside_net graftd_asio Boost::json ZLIB::ZLIB OpenSSL::SSL)
set(outside_viz graftd_asio Boost::json ZLIB::ZLIB)
set(outside_cmd graftd_asio Boost::json CLI11::CLI11 graftd_logging)
set(outside_graftd_net_grpc ${NGHTTP2_LIBRARY})
set(outside_graftd_net_etcd graftd_messages)

function(graftd_library name folder)
  file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${folder}/*.cpp)
  list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")
  string(REGEX REPLACE "/.*" "" top ${folder})
  if(folder IN_LIST graftd_joined AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
    set(alone ${sources})
    list(FILTER alone INCLUDE REGEX "/log\\.cpp$")
    list(FILTER sources EXCLUDE REGEX "/log\\.cpp$")
    # By relative names, so that ccache knows it in another clone. GCC takes what is joined for
    # headers, where a type without a name for others would be a mistake.
    list(TRANSFORM sources REPLACE "${PROJECT_SOURCE_DIR}/(.*)" "#include \"\\1\"\n")
    string(JOIN "" sources ${sources})
    file(CONFIGURE OUTPUT joined/${name}.cpp CONTENT "${sources}" @ONLY)
    set(sources ${PROJECT_BINARY_DIR}/joined/${name}.cpp ${alone})
    set_source_files_properties(
      ${sources} PROPERTIES COMPILE_OPTIONS "$<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>")
  endif()
  if(sources)
    add_library(${name} STATIC ${sources})
    target_link_libraries(${name} PRIVATE graftd_settings PUBLIC ${ARGN} ${outside_${top}}
                                                                ${outside_${name}})
  else()
    add_library(${name} INTERFACE)
  endif()
  set_property(GLOBAL APPEND PROPERTY graftd_rooms_${top} ${name})
endfunction()

graftd_library(graftd_core_words core)
foreach(top store net viz cmd)
  graftd_library(graftd_${top}_words ${top} graftd_core_words)
endforeach()

file(STRINGS ${PROJECT_SOURCE_DIR}/cmake/rooms.txt lines REGEX "^[a-z]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cmake/rooms.txt)
foreach(line IN LISTS lines)
  string(REGEX MATCHALL "[a-z]+/[a-z]+" rooms "${line}")
  list(POP_FRONT rooms room)
  string(REGEX REPLACE "/.*" "" top ${room})
  list(TRANSFORM rooms REPLACE "(.+)/(.+)" "graftd_\\1_\\2")
  string(REPLACE "/" "_" name graftd_${room})
  graftd_library(${name} ${room} ${rooms} graftd_${top}_words)
endforeach()

# A whole folder, for the program, its tests and tools.
foreach(top core store net viz cmd)
  get_property(rooms GLOBAL PROPERTY graftd_rooms_${top})
  add_library(graftd_${top} INTERFACE)
  target_link_libraries(graftd_${top} INTERFACE ${rooms})
endforeach()
