#include "net/encoding/text.hpp"

#include <boost/locale/encoding_utf.hpp>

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

std::expected<std::string, std::string> to_text(std::string_view bytes) {
  if (!is_text(bytes)) {
    return std::unexpected(std::string(not_text_error));
  }
  return std::string(skip_byte_order_mark(bytes));
}

}  // namespace graftd::net
