#pragma once

#include "net/http/server.hpp"

#include <cstddef>
#include <string>

namespace graftd {

// Takes fewer connections where `files` would not suffice for them and for what else the process
// opens: peers, the disk, its logs. Returns whether it had to.
bool leave_files_free(HttpServerOptions& options, std::size_t files);

// Why there are so few, and what helps, where it had to.
std::string few_connections_sentence(const HttpServerOptions& options, std::size_t files);

}  // namespace graftd
