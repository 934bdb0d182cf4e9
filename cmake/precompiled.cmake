# Precompiled headers, which save up to 10 s per translation unit. There are three sets, because a
# translation unit that sees Asio's headers must also link Asio:
#
#   std    the standard library
#   json   also Boost.JSON
#   asio   also Asio
#
# GCC rejects a set that was compiled at another level of optimization. Each set is therefore compiled
# for the product, for its units with -Og (COLD) and, with doctest, for the tests. The sets are off
# without unity builds, so that a missing include is an error there, and with clang, which stores the
# path of the clone in them and so defeats ccache in a second clone.

set(graftd_headers_std
    <algorithm> <array> <chrono> <compare> <cstdint> <deque> <filesystem> <functional> <map> <memory>
    <optional> <set> <span> <sstream> <string> <string_view> <utility> <variant> <vector>)
set(graftd_headers_json ${graftd_headers_std} <boost/json.hpp> <fmt/format.h>)
set(graftd_headers_asio ${graftd_headers_json} <boost/asio/io_context.hpp> <boost/asio/ip/tcp.hpp>
                        <boost/asio/post.hpp> <boost/asio/steady_timer.hpp>)

# graftd_precompile(TARGET SET [TEST|COLD])
# Compiles TARGET with one of the sets above.
function(graftd_precompile target set)
  if(NOT GRAFTD_UNITY OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    return()
  endif()
  string(TOLOWER "graftd_pch_${set}${ARGN}" pch)
  if(NOT TARGET ${pch})
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/empty.cpp CONTENT "")
    add_library(${pch} OBJECT ${PROJECT_BINARY_DIR}/empty.cpp)
    target_link_libraries(${pch} PRIVATE graftd_settings)
    target_precompile_headers(${pch} PRIVATE ${graftd_headers_${set}})
    set_property(TARGET ${pch} PROPERTY CXX_COMPILER_LAUNCHER sh ${PROJECT_SOURCE_DIR}/cmake/remove_old_pch.sh
                                        ${CMAKE_CXX_COMPILER_LAUNCHER})
    if(NOT set STREQUAL "std")
      target_link_libraries(${pch} PRIVATE graftd_asio Boost::json graftd_fmt)
    endif()
    if(ARGN STREQUAL "TEST")
      target_link_libraries(${pch} PRIVATE graftd_test_settings)
      target_precompile_headers(${pch} PRIVATE <doctest/doctest.h>)
    elseif(ARGN STREQUAL "COLD")
      target_compile_options(${pch} PRIVATE ${graftd_cold_options})
    endif()
  endif()
  target_precompile_headers(${target} REUSE_FROM ${pch})
endfunction()
