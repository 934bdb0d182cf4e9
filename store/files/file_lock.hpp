#pragma once

#include "store/file_descriptor.hpp"

#include <string>

namespace graftd::store {

// Opens `path` with the flags of open(2), and waits for an exclusive flock on it, which lasts until
// the result is destroyed. O_CREAT creates it with mode 0600. Throws std::system_error.
[[nodiscard]] FileDescriptor lock_file(const std::string& path, int flags);

}  // namespace graftd::store
