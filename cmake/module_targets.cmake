# Defines one static library for each module in cmake/module_deps.txt. The library contains all
# sources in the module's directory and links only the listed dependencies. For example, net/http
# becomes graftd_net_http, and the files directly in net/ become graftd_net_common.

# Modules that are never compiled as one file (unity.cmake), because the simulator or the mutation
# tests (test/mutants) replace single object files of them.
option(GRAFTD_MUTANTS "Build the libraries that the mutation tests need" OFF)
set(graftd_not_unity store)
if(GRAFTD_MUTANTS)
  list(APPEND graftd_not_unity core/kv core/raft core/replica store/log store/state net/discovery)
endif()

# Modules that parse command lines and print results. -O2 takes half as long again to compile them
# and gains nothing that a user could notice.
set(graftd_cold cmd cmd/restore cmd/cert cmd/chaos cmd/cli cmd/client cmd/migrate cmd/modelcheck
                cmd/help cmd/lessons cmd/vizor)
set(graftd_cold_options $<$<CONFIG:RelWithDebInfo>:-O1>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  list(APPEND graftd_cold_options -Wno-maybe-uninitialized) # false positives at -O1
endif()

set(outside_store SQLite::SQLite3 Threads::Threads)
set(outside_net graftd_asio Boost::json ZLIB::ZLIB OpenSSL::SSL)
set(outside_viz graftd_asio Boost::json ZLIB::ZLIB)
set(outside_cmd graftd_asio Boost::json CLI11::CLI11 graftd_logging)
set(outside_graftd_store_etcd OpenSSL::Crypto)
set(outside_graftd_net_grpc ${NGHTTP2_LIBRARY})
set(outside_graftd_net_etcd graftd_messages)
set(outside_graftd_cmd_modelcheck graftd_messages ${NGHTTP2_LIBRARY})

function(graftd_library name folder)
  if(folder MATCHES "/")
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${folder}/*.cpp)
  else()
    file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${folder}/*.cpp)
  endif()
  list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")
  string(REGEX REPLACE "/.*" "" top ${folder})
  if(NOT folder IN_LIST graftd_not_unity)
    # This file alone includes spdlog, which takes as long to compile as the rest of its module.
    set(logging ${sources})
    list(FILTER logging INCLUDE REGEX "/cmd/logging/log\\.cpp$")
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
    if(top MATCHES "core|store" OR folder MATCHES "net/discovery|net/auth")
      set(headers std)
    elseif(folder STREQUAL "cmd/sim")
      set(headers json)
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
  set_property(GLOBAL APPEND PROPERTY graftd_modules_${top} ${name})
endfunction()

graftd_library(graftd_core_common core)
foreach(top store net viz cmd)
  graftd_library(graftd_${top}_common ${top} graftd_core_common)
endforeach()

file(STRINGS ${PROJECT_SOURCE_DIR}/cmake/module_deps.txt lines REGEX "^[a-z]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cmake/module_deps.txt)
foreach(line IN LISTS lines)
  string(REGEX MATCHALL "[a-z]+/[a-z]+" modules "${line}")
  list(POP_FRONT modules module)
  string(REGEX REPLACE "/.*" "" top ${module})
  list(TRANSFORM modules REPLACE "(.+)/(.+)" "graftd_\\1_\\2")
  string(REPLACE "/" "_" name graftd_${module})
  graftd_library(${name} ${module} ${modules} graftd_${top}_common)
endforeach()

# A whole folder, for the program, its tests and tools.
foreach(top core store net viz cmd)
  get_property(modules GLOBAL PROPERTY graftd_modules_${top})
  add_library(graftd_${top} INTERFACE)
  target_link_libraries(graftd_${top} INTERFACE ${modules})
endforeach()
