# cmake/rooms.txt names the rooms and what each uses. Here each becomes a library of all the sources
# in its folder, which links what it uses and nothing else: graftd_net_http, and graftd_net_words for
# the files directly in net/.

# Modules that are never compiled as one file (unity.cmake), because the simulator or the mutation
# tests (test/mutants) replace single object files of them.
option(GRAFTD_MUTANTS "Build the libraries that the mutation tests need" OFF)
set(graftd_not_unity store)
if(GRAFTD_MUTANTS)
  list(APPEND graftd_not_unity core/kv core/raft core/replica store/log store/state net/places)
endif()

# Modules that parse command lines and print results. -O2 takes half as long again to compile them
# and gains nothing that a user could notice.
set(graftd_cold cmd cmd/backup cmd/cert cmd/chaos cmd/cli cmd/client cmd/migrate cmd/modelcheck
                cmd/shell cmd/vizor)
set(graftd_cold_options $<$<CONFIG:RelWithDebInfo>:-O1>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  list(APPEND graftd_cold_options -Wno-maybe-uninitialized) # false positives at -O1
endif()

set(outside_store SQLite::SQLite3 Threads::Threads)
set(outside_net graftd_asio Boost::json ZLIB::ZLIB OpenSSL::SSL)
set(outside_viz graftd_asio Boost::json ZLIB::ZLIB)
set(outside_cmd graftd_asio Boost::json CLI11::CLI11 graftd_logging)
set(outside_graftd_net_grpc ${NGHTTP2_LIBRARY})
set(outside_graftd_net_etcd graftd_messages)
set(outside_graftd_cmd_modelcheck graftd_messages ${NGHTTP2_LIBRARY})

function(graftd_library name folder)
  file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${folder}/*.cpp)
  list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")
  string(REGEX REPLACE "/.*" "" top ${folder})
  if(NOT folder IN_LIST graftd_not_unity)
    # This file alone includes spdlog, which takes as long to compile as the rest of its module.
    set(logging ${sources})
    list(FILTER logging INCLUDE REGEX "/cmd/log/log\\.cpp$")
    list(REMOVE_ITEM sources ${logging})
    graftd_unity(sources ${name})
    set_property(SOURCE ${logging} PROPERTY COMPILE_OPTIONS ${graftd_cold_options})
    list(APPEND sources ${logging})
  endif()
  if(sources)
    add_library(${name} STATIC ${sources})
    target_link_libraries(${name} PRIVATE graftd_settings PUBLIC ${ARGN} ${outside_${top}}
                                                                ${outside_${name}})
    if(folder IN_LIST graftd_cold)
      target_compile_options(${name} PRIVATE ${graftd_cold_options})
    endif()
    if(top MATCHES "core|store" OR folder MATCHES "net/places|net/access")
      set(headers std)
    elseif(top STREQUAL "net" OR ARGN MATCHES "graftd_net_|graftd_cmd_cli")
      set(headers asio)
    else()
      set(headers json)
    endif()
    set_property(TARGET ${name} PROPERTY GRAFTD_HEADERS ${headers})
    graftd_precompile(${name} ${headers})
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
