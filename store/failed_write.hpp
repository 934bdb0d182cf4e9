#pragma once

#include <exception>
#include <string>

namespace graftd::store {

// Prints to stderr that the write to the file `path` failed with `error`, and aborts the process. A
// failed write is never retried, because the kernel may have dropped the data.
[[noreturn]] void abort_on_failed_write(const std::string& path, const std::exception& error);

}  // namespace graftd::store
