#pragma once

#include <cstddef>
#include <expected>
#include <iosfwd>
#include <string>
#include <system_error>

// Reads a whole file or stream into memory. store/input_file.hpp maps a file that may not fit.

namespace graftd::store {

struct ReadError {
  std::error_code code;  // std::errc::file_too_large if the input exceeds `bytes_max`.
  std::size_t bytes_max = 0;

  // Returns the rest of a sentence whose subject is the input, such as "exceeds 64 KiB" or "cannot
  // be read: Permission denied".
  std::string message() const;
};

// Returns the rest of `in`, or the contents of the file at `path`, byte for byte. Fails if there
// are more than `bytes_max` bytes.
std::expected<std::string, ReadError> read_stream(std::istream& in, std::size_t bytes_max);
std::expected<std::string, ReadError> read_file(const std::string& path, std::size_t bytes_max);

}  // namespace graftd::store
