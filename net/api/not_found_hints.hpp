#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace graftd::api {

// What people ask a node for by habit: paths of etcd, Consul, rqlite and others that mean something
// that a node has, or lacks.
struct PathHint {
  std::string_view pattern;  // one that ends in '*' is the beginning of a path
  std::string_view hint;     // how it is done here, or that it is not
};

const std::vector<PathHint>& path_hints();

// For a path that no route has: "there is nothing at /health; /livez tells ...".
std::string not_found_message(std::string_view path);

}  // namespace graftd::api
