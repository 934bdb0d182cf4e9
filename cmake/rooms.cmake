# cmake/rooms.txt names the rooms and what each uses. Here each becomes a library of all the sources
# in its folder, which links what it uses and nothing else: graftd_net_http, and graftd_net_words for
# the files directly in net/.

# The sources of a room are compiled as one (joined.cmake), but for these. The simulator and the
# planted bugs (test/mutants) put an object of their own in the place of one of a library; the sources
# of cmd/chaos need little, and who tries a fault waits for one of them only.
set(graftd_apart store cmd/chaos)
if(NOT GRAFTD_SANITIZE)
  list(APPEND graftd_apart core/kv core/raft core/replica store/log store/state net/places)
endif()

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
  if(NOT folder IN_LIST graftd_apart)
    # spdlog costs as much as a room, and nobody else includes it.
    set(alone ${sources})
    list(FILTER alone INCLUDE REGEX "/cmd/.*/log\\.cpp$")
    list(REMOVE_ITEM sources ${alone})
    graftd_join(sources ${name})
    list(APPEND sources ${alone})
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
