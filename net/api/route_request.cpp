#include "net/api/route_request.hpp"

#include "core/duration.hpp"

#include <charconv>

namespace graftd {

bool read_number(std::string_view text, std::uint64_t& number, std::uint64_t least) {
  const char* const end = text.data() + text.size();
  const auto [rest, ec] = std::from_chars(text.data(), end, number);
  return ec == std::errc{} && rest == end && number >= least;
}

std::optional<Duration> parse_duration(std::string_view text) {
  constexpr std::chrono::hours longest(24 * 365 * 100);
  const auto read = read_time(text);
  const auto* time = std::get_if<std::chrono::nanoseconds>(&read);
  const bool is_sound = time != nullptr && *time <= longest;
  return is_sound ? std::optional(std::chrono::duration_cast<Duration>(*time)) : std::nullopt;
}

bool wants_lines(const HttpRequest& request) {
  const std::string* accept = request.header("accept");
  return accept != nullptr && accept->find("application/x-ndjson") != std::string::npos;
}

}  // namespace graftd
