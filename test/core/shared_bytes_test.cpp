#include "core/shared_bytes.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace graftd {

TEST_CASE("a copy of SharedBytes shares the bytes and outlives the original") {
  const std::string text("a\0b", 3);
  SharedBytes original = text;
  const SharedBytes copy = original;
  CHECK(static_cast<const void*>(copy.data()) == static_cast<const void*>(original.data()));
  original = "other";
  CHECK(copy == text);
  CHECK(original == "other");
  const SharedBytes moved = std::move(original);
  CHECK(moved.str() == "other");
}

TEST_CASE("SharedBytes compares as unsigned bytes") {
  CHECK(SharedBytes("") == SharedBytes());
  CHECK(SharedBytes("").empty());
  CHECK(SharedBytes("a") == SharedBytes("a"));
  CHECK(SharedBytes("a") < SharedBytes("ab"));
  CHECK(SharedBytes("z") < SharedBytes("\xff"));
}

}  // namespace graftd
