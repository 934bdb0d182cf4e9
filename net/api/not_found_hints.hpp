#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace graftd {

// What people ask a node for by habit: paths of etcd, Consul, rqlite and others that mean something
// that a node has, or lacks.
struct PathHabit {
  std::string_view typed;  // one that ends in '*' is the beginning of a path
  std::string_view here;   // how it is done here, or that it is not
};

const std::vector<PathHabit>& path_habits();

// For a path that no route has: "there is nothing at /health; /livez tells ...".
std::string nothing_at(std::string_view path);

}  // namespace graftd
