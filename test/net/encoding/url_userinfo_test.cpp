#include "net/encoding/url_userinfo.hpp"

#include <doctest/doctest.h>

// Tests the extraction of credentials from the userinfo part of a URL.

namespace graftd::net {

TEST_CASE("a URL is split into its token and a URL without credentials") {
  struct Row {
    std::string url;
    std::string stripped;
    std::string token;
  };

  for (const Row& row : {Row{"", "", ""},
                         Row{"http://v:1", "http://v:1", ""},
                         Row{"https://a:b@[::1]:1/log", "https://[::1]:1/log", "b"},
                         Row{"https://b@v:1", "https://v:1", "b"},
                         Row{"a:b@v:1", "v:1", "b"},
                         Row{"http://a:b/@:c@v", "http://v", "b/@:c"},
                         Row{"http://a:b\r\nX: y@v", "http://v", "bX:y"}}) {
    CHECK(strip_userinfo(row.url) == row.stripped);
    CHECK(token_from_url(row.url) == row.token);
  }
}

}  // namespace graftd::net
