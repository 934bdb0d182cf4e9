#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd {

// Whether an argument looks like a flag; "-" and negative numbers do not.
bool is_flag(std::string_view argument);

// "id" of "--id=node0".
std::string flag_name(std::string_view argument);

// The name of which this is a misspelling; empty when none is near enough. Never that of a flag
// which gives something up or lets others do harm: such a flag is typed by who means it.
std::string similar_flag(const std::string& name, const std::vector<std::string>& names);

// What was meant by a flag that is not known.
struct MeantFlag {
  std::string name;          // without dashes; empty: its value stands without a flag
  std::string value;         // when the flag that was typed says it all: "json" of --json
  std::string before_value;  // ":" of -port 8090, which is -addr :8090
};

// A typing error, or what etcd, Consul, rqlite or redis-cli call one of the names. Nothing when
// nobody can tell.
std::optional<MeantFlag> correct_flag(const std::vector<std::string>& names,
                                      const std::string& argument);

// A line with a flag of others that `graftd client` has too, for something else.
struct StrangeFlag {
  std::vector<std::string> meant;  // all words of the line
  std::string sentence;
};

// `-w json` of etcdctl, `-h HOST -p PORT` of redis-cli. Nothing when there is none.
std::optional<StrangeFlag> find_strange_flag(std::vector<std::string> arguments);

}  // namespace graftd
