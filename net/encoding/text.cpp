#include "net/encoding/text.hpp"

#include <boost/locale/encoding_utf.hpp>
#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <iostream>
#include <system_error>

namespace graftd::net {

std::string_view skip_byte_order_mark(std::string_view text) {
  constexpr std::string_view mark = "\xEF\xBB\xBF";
  return text.starts_with(mark) ? text.substr(mark.size()) : text;
}

bool is_text(std::string_view bytes) {
  namespace conv = boost::locale::conv;
  try {
    return !conv::utf_to_utf<char>(bytes.data(), bytes.data() + bytes.size(), conv::stop)
                .contains('\0');
  } catch (const conv::conversion_error&) {
    return false;
  }
}

std::expected<std::string, std::string> read_bytes(std::istream& in, std::size_t bytes_max) {
  std::string bytes;
  std::string block(std::size_t{64} << 10, '\0');
  while (in && bytes.size() <= bytes_max) {
    in.read(block.data(), std::ssize(block));
    bytes.append(block, 0, static_cast<std::size_t>(in.gcount()));
  }
  if (bytes.size() > bytes_max) {
    return std::unexpected(bytes_max % (1U << 20) == 0
                               ? fmt::format("exceeds {} MiB", bytes_max >> 20)
                               : fmt::format("exceeds {} KiB", bytes_max >> 10));
  }
  // A read error on std::cin shows only in the C stream stdin.
  if (in.bad() || !in.eof() || (&in == &std::cin && std::ferror(stdin) != 0)) {
    return std::unexpected("cannot be read: " + std::generic_category().message(errno));
  }
  return bytes;
}

std::expected<std::string, std::string> read_bytes(const std::string& path, std::size_t bytes_max) {
  std::ifstream file(path, std::ios::binary);
  return read_bytes(file, bytes_max);
}

std::expected<std::string, std::string> to_text(std::string_view bytes) {
  if (!is_text(bytes)) {
    return std::unexpected(std::string(not_text_error));
  }
  return std::string(skip_byte_order_mark(bytes));
}

}  // namespace graftd::net
