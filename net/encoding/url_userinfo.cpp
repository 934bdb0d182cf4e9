#include "net/encoding/url_userinfo.hpp"

#include <algorithm>

namespace graftd::net {
namespace {

std::size_t userinfo_begin(std::string_view url, std::size_t at_sign) {
  const std::size_t scheme_end = url.substr(0, at_sign).find("://");
  return scheme_end == std::string_view::npos ? 0 : scheme_end + 3;
}

}  // namespace

std::string strip_userinfo(std::string_view url) {
  const std::size_t at_sign = url.rfind('@');
  if (at_sign == std::string_view::npos) {
    return std::string(url);
  }
  return std::string(url.substr(0, userinfo_begin(url, at_sign))).append(url.substr(at_sign + 1));
}

std::string token_from_url(std::string_view url) {
  const std::size_t at_sign = url.rfind('@');
  if (at_sign == std::string_view::npos) {
    return "";
  }
  const std::string_view userinfo = url.substr(0, at_sign).substr(userinfo_begin(url, at_sign));
  const std::size_t colon = userinfo.find(':');
  std::string token(colon == std::string_view::npos ? userinfo : userinfo.substr(colon + 1));
  std::erase_if(token, [](char c) { return c <= ' ' || c > '~'; });
  return token;
}

}  // namespace graftd::net
