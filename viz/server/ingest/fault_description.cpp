#include "viz/server/ingest/fault_description.hpp"

#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "core/time/duration.hpp"
#include "viz/event.hpp"
#include "viz/json_value.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <string_view>
#include <vector>

namespace graftd::viz::ingest {
namespace {

namespace json = boost::json;

constexpr std::size_t fault_name_bytes_max = 64;
constexpr std::size_t fault_text_bytes_max = 200;

std::string fault_param(const json::object& params, std::string_view field) {
  return std::string(
      truncate_utf8(scalar_to_string(find_field(params, field)), fault_name_bytes_max));
}

// The connections that a network fault affects. An empty `peer` means all peers.
struct Link {
  std::string node;
  std::string peer;
  std::string direction;  // "in", "out" or "both", from the viewpoint of `node`.
};

Link parse_link(const json::object& params, const std::string& node) {
  Link link{.node = node,
            .peer = fault_param(params, "peer"),
            .direction = fault_param(params, "direction")};
  if (link.peer == "*") {
    link.peer.clear();
  }
  return link;
}

std::string describe_partition(const Link& link) {
  if (link.direction == "in") {
    return (link.peer.empty() ? "no peer can reach " : link.peer + " cannot reach ") + link.node;
  }
  if (link.direction == "out") {
    return fmt::format("{} cannot reach {}", link.node, link.peer.empty() ? "any peer" : link.peer);
  }
  return fmt::format("{} partitioned{}", link.node, link.peer.empty() ? "" : " from " + link.peer);
}

std::string describe_messages(const Link& link, const std::string& rpc) {
  std::string noun = "messages ";
  if (rpc == "append") {
    noun = "entries ";
  } else if (rpc == "vote") {
    noun = "votes ";
  }
  const bool all_peers = link.peer.empty();
  if (link.direction == "in") {
    return fmt::format(
        "{}{}to {}", noun, all_peers ? "" : fmt::format("from {} ", link.peer), link.node);
  }
  if (link.direction == "out") {
    return fmt::format("{}from {}{}", noun, link.node, all_peers ? "" : " to " + link.peer);
  }
  return noun +
         (all_peers ? "of " + link.node : fmt::format("between {} and {}", link.node, link.peer));
}

// Parses a numeric parameter, which may be a JSON string. Returns 0 if it is missing, invalid or
// negative.
double numeric_param(const json::object& params, std::string_view field) {
  const std::string text = scalar_to_string(find_field(params, field));
  std::string_view rest = text;
  const double value = take_number<double>(rest).value_or(0);
  return std::isfinite(value) ? std::max(value, 0.0) : 0;
}

// Formats `value` with one decimal place, which is omitted if it is 0.
std::string format_decimal(double value) {
  const double tenths = std::min(std::round(value * 10), 1e15);
  const int digits = std::fmod(tenths, 10) == 0 ? 0 : 1;
  return fmt::format("{:.{}f}", tenths / 10, digits);
}

Duration duration_param(const json::object& params, std::string_view field) {
  constexpr double us_max = 1e15;
  return Duration(std::llround(std::min(numeric_param(params, field), us_max)));
}

// Describes delay, loss, duplication and reordering, for example "50 ms ± 10 ms late, 30% lost".
// Returns "" if the fault has none of them.
std::string describe_impairments(const json::object& params) {
  std::vector<std::string> parts;
  const Duration delay = duration_param(params, "delay_us");
  const Duration jitter = duration_param(params, "jitter_us");
  if (delay + jitter > Duration::zero()) {
    parts.push_back(
        fmt::format("{}{} late",
                    describe_duration(delay),
                    jitter > Duration::zero() ? " ± " + describe_duration(jitter) : ""));
  }
  const auto add_percentage = [&](std::string_view field, const std::string& label) {
    constexpr double percent = 100;
    if (const double fraction = numeric_param(params, field); fraction > 0) {
      parts.push_back(fmt::format("{}% {}", format_decimal(fraction * percent), label));
    }
  };
  add_percentage("drop", "lost");
  add_percentage("duplicate", "duplicated");
  add_percentage("reorder", "reordered");
  return fmt::to_string(fmt::join(parts, ", "));
}

// Returns the node that the fault affects, or "" if `graftd chaos` reported it without naming one.
std::string find_target_node(const json::object& details,
                             const json::object& params,
                             const std::string& reporter) {
  if (std::string node = fault_param(params, "node"); !node.empty()) {
    return node;
  }
  const std::vector<std::string> nodes = get_names(details, "nodes");
  if (!nodes.empty()) {
    return nodes.front();
  }
  return reporter == "chaos" ? std::string() : reporter;
}

// Returns the description that the fault's creator supplied, or else the fault's kind and the
// affected nodes.
std::string describe_generic_fault(const json::object& params,
                                   const std::string& kind,
                                   const Link& link) {
  if (const std::string text = scalar_to_string(find_field(params, "text")); !text.empty()) {
    return std::string(truncate_utf8(text, fault_text_bytes_max));
  }
  std::string text = kind.empty() ? "fault" : kind;
  if (!link.node.empty()) {
    text += " of " + link.node;
  }
  if (!link.peer.empty()) {
    text += " from " + link.peer;
  }
  return text;
}

}  // namespace

std::string describe_fault(const json::object& details, const std::string& reporter) {
  const std::string kind = fault_param(details, "kind");
  const json::object* params_object = find_object(details, "params");
  if (params_object == nullptr) {
    return kind.empty() ? "fault" : kind;
  }
  const json::object& params = *params_object;
  const Link link = parse_link(params, find_target_node(details, params, reporter));
  if (link.node.empty()) {
    return describe_generic_fault(params, kind, link);
  }
  const std::string rpc = fault_param(params, "rpc");
  if ((kind == "partition" || kind == "isolate") && (rpc.empty() || rpc == "any")) {
    return describe_partition(link);
  }
  if (kind == "kill" || kind == "pause") {
    return link.node + (kind == "kill" ? " killed" : " paused");
  }
  if (kind == "disk-full") {
    return fmt::format("disk of {}{}",
                       link.node,
                       fault_param(params, "space") == "low" ? " nearly full" : " full");
  }
  const std::string impairments = describe_impairments(params);
  return impairments.empty() ? describe_generic_fault(params, kind, link)
                             : fmt::format("{} {}", describe_messages(link, rpc), impairments);
}

}  // namespace graftd::viz::ingest
