# graftd_updatable_library(TARGET NAME...)
# Defines TARGET, which links the shared libraries NAME, so that the distribution's security updates
# reach graftd. Only a program with the property GRAFTD_STATIC links their archives.
function(graftd_updatable_library target)
  add_library(${target} INTERFACE)
  foreach(name IN LISTS ARGN)
    find_library(SHARED_${name} lib${name}.so REQUIRED)
    cmake_path(REPLACE_EXTENSION SHARED_${name} a OUTPUT_VARIABLE archive)
    target_link_libraries(${target}
                          INTERFACE $<IF:$<BOOL:$<TARGET_PROPERTY:GRAFTD_STATIC>>,${archive},${SHARED_${name}}>)
  endforeach()
endfunction()

graftd_updatable_library(graftd_openssl ssl crypto)
graftd_updatable_library(graftd_nghttp2 nghttp2)
graftd_updatable_library(graftd_sqlite3 sqlite3)
# libxcrypt is always shared, because its license, the LGPL, requires that users can replace it.
find_library(SHARED_crypt libcrypt.so REQUIRED)

# All other libraries are static if possible, so that the binary runs on a minimal system.
list(PREPEND CMAKE_FIND_LIBRARY_SUFFIXES .a)

find_package(Threads REQUIRED)
set(Boost_USE_STATIC_LIBS ON)
find_package(Boost 1.81 CONFIG QUIET COMPONENTS json)
if(NOT Boost_FOUND)
  set(Boost_USE_STATIC_LIBS OFF)
  find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json)
endif()
find_package(CLI11 REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(ZLIB REQUIRED)
find_package(OpenSSL 3 REQUIRED) # Only checks the version.
find_package(doctest REQUIRED)
find_library(JEMALLOC_LIBRARY NAMES jemalloc_pic jemalloc REQUIRED)
# yaml-cpp's CMake target names the shared library, and its headers have no version.
find_package(yaml-cpp REQUIRED)
find_library(YAML_CPP_LIBRARY yaml-cpp REQUIRED)
find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED)

# Debian ships no static libraries of fmt and spdlog. fmt is compiled here from its headers. spdlog
# is used header-only, and without its CMake target, which would link the shared fmt.
add_library(graftd_fmt STATIC ${CMAKE_CURRENT_LIST_DIR}/fmt.cpp)
target_include_directories(graftd_fmt SYSTEM PUBLIC $<TARGET_PROPERTY:fmt::fmt,INTERFACE_INCLUDE_DIRECTORIES>)
target_compile_options(graftd_fmt PRIVATE -fPIE -ffunction-sections -fdata-sections)
add_library(graftd_logging INTERFACE)
target_compile_definitions(graftd_logging INTERFACE SPDLOG_FMT_EXTERNAL)
target_include_directories(graftd_logging SYSTEM
                           INTERFACE $<TARGET_PROPERTY:spdlog::spdlog,INTERFACE_INCLUDE_DIRECTORIES>)
target_link_libraries(graftd_logging INTERFACE graftd_fmt Threads::Threads)
