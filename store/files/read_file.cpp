#include "store/files/read_file.hpp"

#include "core/text/byte_size.hpp"

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iostream>

namespace graftd::store {
namespace {

std::unexpected<ReadError> too_large(std::size_t bytes_max) {
  return std::unexpected(ReadError{std::make_error_code(std::errc::file_too_large), bytes_max});
}

}  // namespace

std::string ReadError::message() const {
  if (code == std::errc::file_too_large) {
    return "exceeds " + format_bytes(bytes_max, SizeStyle::prose);
  }
  return "cannot be read: " + code.message();
}

std::expected<std::string, ReadError> read_stream(std::istream& in, std::size_t bytes_max) {
  std::string bytes;
  std::string block(std::size_t{64} << 10, '\0');
  while (in && bytes.size() <= bytes_max) {
    in.read(block.data(), std::ssize(block));
    bytes.append(block, 0, static_cast<std::size_t>(in.gcount()));
  }
  if (bytes.size() > bytes_max) {
    return too_large(bytes_max);
  }
  // A read error on std::cin shows only in the C stream stdin.
  if (in.bad() || !in.eof() || (&in == &std::cin && std::ferror(stdin) != 0)) {
    return std::unexpected(ReadError{{errno, std::generic_category()}, bytes_max});
  }
  return bytes;
}

std::expected<std::string, ReadError> read_file(const std::string& path, std::size_t bytes_max) {
  std::error_code has_no_size;  // A pipe has none.
  if (std::filesystem::file_size(path, has_no_size) > bytes_max && !has_no_size) {
    return too_large(bytes_max);
  }
  std::ifstream file(path, std::ios::binary);
  return read_stream(file, bytes_max);
}

}  // namespace graftd::store
