#include "net/encoding/json_text.hpp"

#include <doctest/doctest.h>

#include <cstdint>

namespace graftd::net {

TEST_CASE("JSON text replaces bytes that are not UTF-8, also before a quote") {
  CHECK(to_json_text(boost::json::object{{"k\xff", "\u00e9\xe2\"\xf0"}}) ==
        "{\"k\ufffd\":\"\u00e9\ufffd\\\"\ufffd\"}");
}

TEST_CASE("JSON text escapes the characters that control a terminal") {
  CHECK(to_json_text("\x1b\\\x7f\xc2\x9b") == R"("\u001b\\\u007f\u009b")");
}

TEST_CASE("JSON text keeps every digit of a 64-bit number") {
  CHECK(to_json_text(boost::json::array{UINT64_MAX, INT64_MIN}) ==
        "[18446744073709551615,-9223372036854775808]");
}

}  // namespace graftd::net
