#pragma once

#include "net/http/server.hpp"

#include <cstddef>
#include <string>

namespace graftd::http {

// Takes fewer connections where `files` would not suffice for them and for what else the process
// opens: peers, the disk, its logs. Returns whether it had to.
bool fit_to_fd_limit(ServerOptions& options, std::size_t fd_limit);

// Why there are so few, and what helps, where it had to.
std::string fd_limit_warning(const ServerOptions& options, std::size_t fd_limit);

}  // namespace graftd::http
