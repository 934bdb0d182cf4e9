#include "cmd/client/put_value_argument.hpp"

#include <doctest/doctest.h>

namespace graftd {
namespace {

using Words = std::vector<std::string>;

const std::vector<FlagText> flags = {{.name = "o", .value = "text|json"},
                                     {.name = "w", .value = "TIME", .value_optional = true},
                                     {.name = "local"}};

// The arguments with "--" before the last one.
Words marked(Words arguments) {
  arguments.insert(arguments.end() - 1, "--");
  return arguments;
}

TEST_CASE("the last word of put, where a value is due, is the value") {
  for (const Words& arguments : std::vector<Words>{{"put", "k", "-h"},
                                                   {"put", "k", "--help"},
                                                   {"set", "k", "-x=y"},
                                                   {"put", "k", "-local"},
                                                   {"put", "k", "-o"},
                                                   {"put", "k", "--"},
                                                   {"-o", "json", "put", "k", "-h"},
                                                   {"put", "-w", "k", "-h"},
                                                   {"put", "a", "-5", "b", "-h"}}) {
    CAPTURE(arguments.back());
    CHECK(with_value_marked(arguments, flags) == marked(arguments));
  }
}

TEST_CASE("elsewhere a flag is a flag") {
  for (const Words& arguments : std::vector<Words>{{},
                                                   {"-h"},
                                                   {"put", "-h"},
                                                   {"put", "k", "v", "-h"},
                                                   {"put", "k", "-"},
                                                   {"put", "k", "v"},
                                                   {"put", "k", "-o=json"},
                                                   {"put", "k", "-o", "-h"},
                                                   {"put", "--", "k", "-h"},
                                                   {"get", "k", "-h"}}) {
    CAPTURE(arguments.size());
    CHECK(with_value_marked(arguments, flags) == arguments);
  }
}

}  // namespace
}  // namespace graftd
