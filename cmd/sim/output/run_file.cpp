#include "cmd/sim/output/run_file.hpp"

#include <algorithm>
#include <ostream>
#include <string_view>
#include <tuple>

namespace graftd::sim {

void RunFile::write(std::ostream& out) {
  // A message may arrive in the microsecond in which it was sent: then the hybrid clocks tell.
  std::stable_sort(lines_.begin(), lines_.end(), [](const ToldLine& a, const ToldLine& b) {
    return std::tie(a.at, a.stamp) < std::tie(b.at, b.stamp);
  });
  std::size_t number = 0;
  for (const ToldLine& line : lines_) {
    out << std::string_view(line.text).substr(0, line.text.size() - 1) << ",\"n\":" << number++
        << ",\"at\":" << (wall_start + line.at).count() << "}\n";
  }
}

}  // namespace graftd::sim
