#include "viz/ingest/fault_description.hpp"

#include "core/json_writer.hpp"
#include "viz/ingest/native.hpp"
#include "viz/json_value.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <string_view>

namespace graftd::viz {
namespace {

namespace json = boost::json;

constexpr std::size_t fault_name_bytes_max = 64;
constexpr std::size_t fault_text_bytes_max = 200;

std::string name(const json::object& params, std::string_view field) {
  return std::string(prefix_of(scalar_text(find(params, field)), fault_name_bytes_max));
}

// Between whom. An empty peer: all of them.
struct Link {
  std::string node;
  std::string peer;
  std::string direction;  // in, out or both, as the node sees it
};

Link link_of(const json::object& params, const std::string& node) {
  Link link{.node = node, .peer = name(params, "peer"), .direction = name(params, "direction")};
  if (link.peer == "*") {
    link.peer.clear();
  }
  return link;
}

std::string cut_off(const Link& link) {
  if (link.direction == "in") {
    return (link.peer.empty() ? "no peer can reach " : link.peer + " cannot reach ") + link.node;
  }
  if (link.direction == "out") {
    return link.node + " cannot reach " + (link.peer.empty() ? "any peer" : link.peer);
  }
  return link.node + " partitioned" + (link.peer.empty() ? "" : " from " + link.peer);
}

std::string messages(const Link& link, const std::string& rpc) {
  const std::string what = rpc == "append" ? "entries " : rpc == "vote" ? "votes " : "messages ";
  const bool all = link.peer.empty();
  if (link.direction == "in") {
    return what + (all ? "" : "from " + link.peer + " ") + "to " + link.node;
  }
  if (link.direction == "out") {
    return what + "from " + link.node + (all ? "" : " to " + link.peer);
  }
  return what + (all ? "of " + link.node : "between " + link.node + " and " + link.peer);
}

// Numbers come as text; 0 for none.
double amount(const json::object& params, std::string_view field) {
  const std::string text = scalar_text(find(params, field));
  double value = 0;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return std::isfinite(value) ? std::max(value, 0.0) : 0;
}

// With one digit after the point, where it is not 0.
std::string short_number(double value) {
  std::array<char, 32> text{};
  const double tenths = std::min(std::round(value * 10), 1e15);
  const int digits = std::fmod(tenths, 10) == 0 ? 0 : 1;
  const auto [end, error] = std::to_chars(
      text.data(), text.data() + text.size(), tenths / 10, std::chars_format::fixed, digits);
  return error == std::errc() ? std::string(text.data(), end) : std::string("?");
}

std::string time_text(double us) {
  constexpr double us_per_ms = 1000;
  constexpr double us_per_s = 1000 * us_per_ms;
  return us < us_per_s ? short_number(us / us_per_ms) + " ms" : short_number(us / us_per_s) + " s";
}

// "50 ms ± 10 ms late, 30% lost"
std::string amounts(const json::object& params) {
  std::string text;
  const auto add = [&text](const std::string& part) { text += (text.empty() ? "" : ", ") + part; };
  const double delay = amount(params, "delay_us");
  const double jitter = amount(params, "jitter_us");
  if (delay + jitter > 0) {
    add(time_text(delay) + (jitter > 0 ? " ± " + time_text(jitter) : "") + " late");
  }
  const auto add_share = [&](std::string_view field, const std::string& what) {
    constexpr double percent = 100;
    if (const double share = amount(params, field); share > 0) {
      add(short_number(share * percent) + "% " + what);
    }
  };
  add_share("drop", "lost");
  add_share("duplicate", "duplicated");
  add_share("reorder", "reordered");
  return text;
}

std::string node_struck(const json::object& details,
                        const json::object& params,
                        const std::string& teller) {
  if (const std::string node = name(params, "node"); !node.empty()) {
    return node;
  }
  const std::vector<std::string> nodes = names_of(details, "nodes");
  if (!nodes.empty()) {
    return nodes.front();
  }
  return teller == "chaos" ? std::string() : teller;
}

// In the words of who made it; else just its kind.
std::string told(const json::object& params, const std::string& kind, const Link& link) {
  if (const std::string text = scalar_text(find(params, "text")); !text.empty()) {
    return std::string(prefix_of(text, fault_text_bytes_max));
  }
  return (kind.empty() ? "fault" : kind) + (link.node.empty() ? "" : " of " + link.node) +
         (link.peer.empty() ? "" : " from " + link.peer);
}

}  // namespace

std::string fault_words(const json::object& details, const std::string& teller) {
  const std::string kind = name(details, "kind");
  const json::object* given = find_object(details, "params");
  if (given == nullptr) {
    return kind.empty() ? "fault" : kind;
  }
  const json::object& params = *given;
  const Link link = link_of(params, node_struck(details, params, teller));
  if (link.node.empty()) {
    return told(params, kind, link);
  }
  const std::string rpc = name(params, "rpc");
  if ((kind == "partition" || kind == "isolate") && (rpc.empty() || rpc == "any")) {
    return cut_off(link);
  }
  if (kind == "kill" || kind == "pause") {
    return link.node + (kind == "kill" ? " killed" : " paused");
  }
  if (kind == "disk-full") {
    return "disk of " + link.node + (name(params, "space") == "low" ? " nearly full" : " full");
  }
  const std::string how_much = amounts(params);
  return how_much.empty() ? told(params, kind, link) : messages(link, rpc) + " " + how_much;
}

}  // namespace graftd::viz
