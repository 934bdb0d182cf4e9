#include "net/url_userinfo.hpp"

#include <algorithm>

namespace graftd {
namespace {

std::size_t login_begin(std::string_view url, std::size_t at) {
  const std::size_t scheme_end = url.substr(0, at).find("://");
  return scheme_end == std::string_view::npos ? 0 : scheme_end + 3;
}

}  // namespace

std::string without_login(std::string_view url) {
  const std::size_t at = url.rfind('@');
  if (at == std::string_view::npos) {
    return std::string(url);
  }
  return std::string(url.substr(0, login_begin(url, at))).append(url.substr(at + 1));
}

std::string token_in_url(std::string_view url) {
  const std::size_t at = url.rfind('@');
  if (at == std::string_view::npos) {
    return "";
  }
  const std::string_view login = url.substr(0, at).substr(login_begin(url, at));
  const std::size_t colon = login.find(':');
  std::string token(colon == std::string_view::npos ? login : login.substr(colon + 1));
  std::erase_if(token, [](char c) { return c <= ' ' || c > '~'; });
  return token;
}

}  // namespace graftd
