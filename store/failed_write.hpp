#pragma once

#include <exception>
#include <string>

namespace graftd::store {

// Says why on stderr and ends the process: a failed write is never tried again.
[[noreturn]] void abort_on_failed_write(const std::string& path, const std::exception& error);

}  // namespace graftd::store
