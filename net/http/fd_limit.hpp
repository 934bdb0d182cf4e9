#pragma once

#include "net/clients/client_budget.hpp"

#include <cstddef>
#include <string>

namespace graftd::http {

// Lowers the limits on authenticated and anonymous connections so that their sum fits into
// `fd_limit`, the process's limit of open files, and leave descriptors for peer connections,
// storage and logs. Returns true if the limits had to be lowered.
bool fit_to_fd_limit(net::ClientBudgetOptions& options, std::size_t fd_limit);

// Returns a log message that explains the lowered connection limit and how to raise it. Use it
// after fit_to_fd_limit() has returned true for `options`.
std::string fd_limit_warning(const net::ClientBudgetOptions& options, std::size_t fd_limit);

}  // namespace graftd::http
