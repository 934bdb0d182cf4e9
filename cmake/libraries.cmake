# Finds the third-party libraries.

# conda's compiler has its own C library, so only the libraries of its environment fit (environment.yml).
find_program(default_compiler NAMES $ENV{CXX} c++ NO_CACHE)
cmake_path(SET conda_prefix NORMALIZE "${default_compiler}/../..")
if(NOT EXISTS ${conda_prefix}/conda-meta)
  set(conda_prefix "")
endif()
if(DEFINED CACHE{GRAFTD_CONDA_PREFIX} AND NOT GRAFTD_CONDA_PREFIX STREQUAL conda_prefix)
  message(FATAL_ERROR "This build uses another compiler and other libraries, because a conda environment was "
                      "activated or deactivated since. To build again, run: rm -r ${PROJECT_BINARY_DIR}")
endif()
set(GRAFTD_CONDA_PREFIX "${conda_prefix}" CACHE INTERNAL "The conda environment of this build, if any")
if(conda_prefix)
  list(APPEND CMAKE_PREFIX_PATH ${conda_prefix})
  list(APPEND CMAKE_IGNORE_PREFIX_PATH / /usr /usr/local)
endif()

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
if(NOT TARGET Boost::json) # Boost_FOUND is true even if a component is missing.
  set(Boost_USE_STATIC_LIBS OFF)
  find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json)
endif()
find_package(CLI11 REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(ZLIB REQUIRED)
find_package(OpenSSL 3 REQUIRED) # Only checks the version.
find_package(doctest REQUIRED)
# yaml-cpp's CMake target names the shared library, and its headers have no version.
find_package(yaml-cpp REQUIRED)
find_library(YAML_CPP_LIBRARY yaml-cpp REQUIRED)
find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED)

# graftd does without jemalloc unless there is an archive of it. A shared jemalloc hangs under libfaketime
# (cmd/faketime_support.cpp), and conda-forge's frees blocks that glibc's aligned_alloc() has returned.
find_library(JEMALLOC_LIBRARY NAMES libjemalloc_pic.a libjemalloc.a)
if(NOT JEMALLOC_LIBRARY)
  message(STATUS "There is no static jemalloc, so graftd uses the C library's malloc and needs more memory")
endif()

# Debian ships fmt only as a shared library, whose name changes with each release of Debian. A binary
# for other machines therefore uses fmt header-only, which makes its build a sixth longer.
option(GRAFTD_PORTABLE "Build binaries that also run on later systems" OFF)
add_library(graftd_fmt INTERFACE)
target_link_libraries(graftd_fmt INTERFACE $<IF:$<BOOL:${GRAFTD_PORTABLE}>,fmt::fmt-header-only,fmt::fmt>)

# spdlog is used header-only, and without its CMake target, which would always link the shared fmt.
add_library(graftd_logging INTERFACE)
target_compile_definitions(graftd_logging INTERFACE SPDLOG_FMT_EXTERNAL)
target_include_directories(graftd_logging SYSTEM
                           INTERFACE $<TARGET_PROPERTY:spdlog::spdlog,INTERFACE_INCLUDE_DIRECTORIES>)
target_link_libraries(graftd_logging INTERFACE graftd_fmt Threads::Threads)

# Beast's implementation takes 15 to 60 s per translation unit. Asio and Beast are therefore compiled
# once, in net/asio.cpp, and all other code sees only their declarations.
add_library(graftd_asio INTERFACE)
target_compile_definitions(graftd_asio INTERFACE BOOST_ASIO_SEPARATE_COMPILATION
                                                 BOOST_BEAST_SEPARATE_COMPILATION
                                                 BOOST_ASIO_NO_DEPRECATED)
target_link_libraries(graftd_asio INTERFACE Threads::Threads Boost::headers)
