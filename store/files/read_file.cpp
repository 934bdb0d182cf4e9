#include "store/files/read_file.hpp"

#include "core/text/byte_size.hpp"

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iostream>

namespace graftd::store {
namespace {

std::unexpected<ReadError> read_failure(int error, std::size_t bytes_max) {
  return std::unexpected(ReadError{{error, std::generic_category()}, bytes_max});
}

std::expected<std::string, ReadError> read_to_end(std::istream& in,
                                                  std::size_t bytes_max,
                                                  std::size_t expected_bytes) {
  std::string bytes;
  bytes.reserve(expected_bytes);
  std::string block(std::size_t{64} << 10, '\0');
  while (in && bytes.size() <= bytes_max) {
    in.read(block.data(), std::ssize(block));
    bytes.append(block, 0, static_cast<std::size_t>(in.gcount()));
  }
  if (bytes.size() > bytes_max) {
    return read_failure(EFBIG, bytes_max);
  }
  // A read error on std::cin shows only in the C stream stdin.
  if (in.bad() || !in.eof() || (&in == &std::cin && std::ferror(stdin) != 0)) {
    return read_failure(errno, bytes_max);
  }
  return bytes;
}

}  // namespace

std::string ReadError::message() const {
  if (code == std::errc::file_too_large) {
    return "exceeds " + format_bytes(bytes_max, SizeStyle::prose);
  }
  return "cannot be read: " + code.message();
}

std::expected<std::string, ReadError> read_stream(std::istream& in, std::size_t bytes_max) {
  return read_to_end(in, bytes_max, 0);
}

std::expected<std::string, ReadError> read_file(const std::string& path, std::size_t bytes_max) {
  std::ifstream file(path, std::ios::binary);
  if (!file.is_open()) {
    return read_failure(errno, bytes_max);
  }
  std::error_code has_no_size;  // A pipe has none.
  const std::size_t size = std::filesystem::file_size(path, has_no_size);
  if (has_no_size) {
    return read_stream(file, bytes_max);
  }
  if (size > bytes_max) {
    return read_failure(EFBIG, bytes_max);
  }
  return read_to_end(file, bytes_max, size);
}

}  // namespace graftd::store
