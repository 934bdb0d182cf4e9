#include "net/http/fd_limit.hpp"

#include <algorithm>

namespace graftd {

namespace {

// For all that is no HTTP connection.
constexpr std::size_t other_files = 256;
// Of the connections, one of so many is kept for what goes first.
constexpr std::size_t places_per_reserved = 8;

}  // namespace

bool leave_files_free(HttpServerOptions& options, std::size_t files) {
  const std::size_t places = files - std::min(other_files, files / 2);
  if (places >= options.connections_max + options.connections_reserved) {
    return false;
  }
  options.connections_reserved =
      std::min(options.connections_reserved, places / places_per_reserved);
  options.connections_max = places - options.connections_reserved;
  return true;
}

std::string few_connections_sentence(const HttpServerOptions& options, std::size_t files) {
  return "this process can open " + std::to_string(files) + " files, so it accepts " +
         std::to_string(options.connections_max) +
         " HTTP connections at most; raise its hard limit (ulimit -Hn, LimitNOFILE) for more";
}

}  // namespace graftd
