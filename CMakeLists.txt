cmake_minimum_required(VERSION 4.4)
project(graftd VERSION 0.3.0 LANGUAGES CXX)

if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16) # Earlier versions of clang cannot build graftd either.
  message(FATAL_ERROR "graftd needs GCC 16, but this build uses ${CMAKE_CXX_COMPILER_ID} "
                      "${CMAKE_CXX_COMPILER_VERSION}. Make GCC 16 the default (scripts/install-toolchain.sh), "
                      "and then run: rm -r ${PROJECT_BINARY_DIR}")
endif()

# Dependencies point one way: cmd -> viz -> net -> store -> core. Each subdirectory of these five is a
# module with its own target. cmake/module_deps.txt lists the dependencies that are allowed, and
# scripts/dev/check-includes.py checks every include against that list.

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # The code has no C++ modules.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

set(GRAFTD_SANITIZE "" CACHE STRING "The sanitizer to build with: address, thread or fuzz; empty for none")

find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM)
  # pch_defines and time_macros let ccache cache translation units that use precompiled headers. Without
  # `locale`, a shell with another LANG gets no hits, although LANG only affects the compiler's messages.
  set(ccache_settings CCACHE_SLOPPINESS=pch_defines,time_macros,locale)
  # On a miss, ccache reads the compiler's dependency file instead of running the preprocessor as well.
  list(APPEND ccache_settings CCACHE_DEPEND=1)
  # With relative paths, all clones of the repository share one cache.
  list(APPEND ccache_settings CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1)
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    # ccache does not recognize a script named c++ as GCC. For any other compiler, it reuses a
    # precompiled header only if the files have the same times, which is never so in another clone.
    list(APPEND ccache_settings CCACHE_COMPILERTYPE=gcc)
  endif()
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env ${ccache_settings} ${CCACHE_PROGRAM})
endif()

include(cmake/jobs.cmake)
include(cmake/settings.cmake)
include(cmake/unity.cmake)
include(cmake/units.cmake)
include(cmake/modules.cmake)
if(EMSCRIPTEN)
  include(cmake/web.cmake)
  return()
endif()
include(cmake/libraries.cmake)
include(cmake/protobuf.cmake)
include(cmake/precompiled.cmake)
include(cmake/module_targets.cmake)
include(cmake/ui.cmake)

add_library(graftd_main OBJECT cmd/main.cpp)
if(JEMALLOC_LIBRARY AND NOT GRAFTD_SANITIZE) # Sanitizers have their own allocator.
  set(graftd_uses_jemalloc ON)
  target_compile_definitions(graftd_unit_cli PRIVATE GRAFTD_JEMALLOC) # For `graftd version`.
  target_sources(graftd_main PRIVATE cmd/faketime_support.cpp)
endif()
target_link_libraries(graftd_main PRIVATE graftd_settings graftd_cmd)
target_compile_options(graftd_main PRIVATE ${graftd_cold_options})

# graftd_link(NAME)
# Links the program as NAME.
function(graftd_link name)
  # The linker keeps the first copy of an inline function, which must be an optimized one.
  add_executable(${name} ${graftd_hot_objects} $<TARGET_OBJECTS:graftd_main>)
  if(graftd_uses_jemalloc)
    # jemalloc replaces malloc and operator new (store/heap.hpp).
    target_link_libraries(${name} PRIVATE ${JEMALLOC_LIBRARY})
    target_link_options(${name} PRIVATE -Wl,--undefined=mallctl,--wrap=clock_gettime,--wrap=pthread_cond_init)
  endif()
  target_link_libraries(${name} PRIVATE graftd_settings graftd_cmd)
  # The package's debug symbols are found by the build ID, which not every compiler adds by default.
  target_link_options(${name} PRIVATE -Wl,--as-needed,--build-id)
  if(NOT GRAFTD_SANITIZE)
    target_link_options(${name} PRIVATE -static-libstdc++ -static-libgcc -Wl,--gc-sections)
  endif()
endfunction()

graftd_link(graftd)
include(cmake/install.cmake)

# The program of the self-contained tarball (scripts/dev/release.sh); see cmake/libraries.cmake.
if(GRAFTD_PORTABLE)
  graftd_link(graftd-static)
  set_target_properties(graftd-static PROPERTIES EXCLUDE_FROM_ALL ON GRAFTD_STATIC ON)
endif()

enable_testing()
add_subdirectory(test)
