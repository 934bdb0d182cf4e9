# Prefer static libraries, so that the binary runs on a minimal system. Static linking also saves an
# idle node 2 MiB, because a page fault in a shared library maps the neighboring pages as well.
list(PREPEND CMAKE_FIND_LIBRARY_SUFFIXES .a)

find_package(Threads REQUIRED)
set(Boost_USE_STATIC_LIBS ON)
find_package(Boost 1.81 QUIET COMPONENTS json)
if(NOT Boost_FOUND)
  set(Boost_USE_STATIC_LIBS OFF)
  find_package(Boost 1.81 REQUIRED COMPONENTS json)
endif()
find_package(CLI11 REQUIRED)
find_package(SQLite3 REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(ZLIB REQUIRED)
find_package(OpenSSL 3 REQUIRED)
find_package(doctest REQUIRED)

# Debian ships no static libraries of spdlog and fmt, so their header-only variants are used.
add_library(graftd_logging INTERFACE)
target_link_libraries(graftd_logging INTERFACE spdlog::spdlog_header_only fmt::fmt-header-only)
