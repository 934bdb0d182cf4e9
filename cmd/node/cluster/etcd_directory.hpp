#pragma once

#include "cmd/node/options/options.hpp"

#include <string>

// Recognizes the data directory of etcd. A node must not start on it, because clients would take
// the new, empty store for their data.

namespace graftd::node {

// Returns true if `directory` contains etcd's log or database, or has a subdirectory `member` that
// this process may not read. Modifies nothing.
bool has_etcd_data(const std::string& directory);

// Returns the one-line error message for such a directory.
std::string etcd_data_message(const std::string& directory);

// Returns the steps that migrate the data directory of `options`, as several lines without a final
// newline. Shell commands are indented by four spaces.
std::string migration_steps(const Options& options);

}  // namespace graftd::node
