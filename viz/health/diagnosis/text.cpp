#include "viz/health/diagnosis/text.hpp"

#include "core/text/byte_size.hpp"

#include <algorithm>

namespace graftd::viz::diagnosis {

std::string size_text(std::int64_t bytes) {
  return format_bytes(static_cast<std::uint64_t>(std::max<std::int64_t>(bytes, 0)),
                      SizeStyle::prose);
}

}  // namespace graftd::viz::diagnosis
