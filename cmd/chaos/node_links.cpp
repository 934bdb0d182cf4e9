#include "cmd/chaos/node_links.hpp"

#include "net/encoding/json_value.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace graftd::chaos {
namespace {

namespace json = boost::json;

// A fault that a node applies, as far as its rules have been read.
struct ActiveLinkFault {
  LinkFault link;  // Its `duration` is the remaining time.
  std::string kind;
  std::vector<std::string> rule_paths;
  std::uint64_t matched = 0;  // The number of messages.
  std::uint64_t dropped = 0;
};

std::string rule_path(std::string_view rule) { return fmt::format("/chaos/links/{}", rule); }

std::string rule_json(const LinkFault& fault, const std::string& peer) {
  json::object body = {{"peer", peer}, {"direction", fault.direction}, {"rpc", fault.rpc}};
  const auto add_if_positive = [&](const char* key, auto number) {
    if (number > 0) {
      body[key] = number;
    }
  };
  add_if_positive("delay_ns", fault.delay.count());
  add_if_positive("jitter_ns", fault.jitter.count());
  add_if_positive("drop", fault.drop);
  add_if_positive("duplicate", fault.duplicate);
  add_if_positive("reorder", fault.reorder);
  if (fault.duration) {
    body["ttl_ns"] = fault.duration->count();
  }
  if (fault.seed) {
    body["seed"] = *fault.seed;
  }
  return json::serialize(body);
}

// Returns the fault to which `rule` belongs, without its peers.
LinkFault parse_rule(const json::object& rule) {
  const auto probability = [&](std::string_view field) {
    const json::value* value = net::find_field(rule, field);
    return value != nullptr && value->is_number() ? value->to_number<double>() : 0.0;
  };
  const std::string_view name = net::get_string(rule, "id");
  LinkFault fault{.id = std::string(name.substr(0, name.find('.'))),
                  .peers = {},
                  .direction = std::string(net::get_string(rule, "direction")),
                  .rpc = std::string(net::get_string(rule, "rpc")),
                  .delay = Nanoseconds(net::get_uint(rule, "delay_ns").value_or(0)),
                  .jitter = Nanoseconds(net::get_uint(rule, "jitter_ns").value_or(0)),
                  .drop = net::get_bool(rule, "cut") ? 1.0 : probability("drop"),
                  .duplicate = probability("duplicate"),
                  .reorder = probability("reorder")};
  if (const std::optional<std::uint64_t> ttl_ns = net::get_uint(rule, "ttl_ns")) {
    fault.duration = Nanoseconds(*ttl_ns);
  }
  return fault;
}

void add_rule(std::vector<ActiveLinkFault>& faults, const json::object& rule) {
  const LinkFault link = parse_rule(rule);
  auto fault = std::ranges::find_if(
      faults, [&](const ActiveLinkFault& known) { return known.link.id == link.id; });
  if (fault == faults.end()) {
    fault =
        faults.insert(fault, {.link = link, .kind = std::string(net::get_string(rule, "kind"))});
  }
  fault->link.peers.emplace_back(net::get_string(rule, "peer"));
  fault->rule_paths.push_back(rule_path(net::get_string(rule, "id")));
  fault->matched += net::get_uint(net::find_path(rule, "counts.seen")).value_or(0);
  fault->dropped += net::get_uint(net::find_path(rule, "counts.dropped")).value_or(0);
}

std::string describe_effects(const LinkFault& fault) {
  if (fault.drop >= 1) {
    return "partition";
  }
  std::vector<std::string> effects;
  const auto add_time = [&](std::string_view name, Nanoseconds time) {
    if (time.count() > 0) {
      effects.push_back(fmt::format("{} {}", name, format_tc_time(time)));
    }
  };
  const auto add_probability = [&](std::string_view name, double probability) {
    if (probability > 0) {
      effects.push_back(fmt::format("{} {}", name, format_tc_percent(100 * probability)));
    }
  };
  add_time("delay", fault.delay);
  add_time("jitter", fault.jitter);
  add_probability("loss", fault.drop);
  add_probability("duplicate", fault.duplicate);
  add_probability("reorder", fault.reorder);
  return fmt::to_string(fmt::join(effects, ", "));
}

}  // namespace

std::string describe(const LinkFault& fault, const std::string& name) {
  std::string effects = describe_effects(fault);
  if (fault.rpc != "any") {
    effects += fmt::format(" of {} messages", fault.rpc);
  }
  std::string peers = fmt::to_string(fmt::join(fault.peers, ","));
  if (peers == "*") {
    peers = "every peer";
  }
  if (fault.direction == "out") {
    return fmt::format("{} from {} to {}", effects, name, peers);
  }
  if (fault.direction == "in") {
    return fmt::format("{} from {} to {}", effects, peers, name);
  }
  return fmt::format("{} between {} and {}", effects, name, peers);
}

std::vector<Rule> rules_of(const LinkFault& fault) {
  std::vector<Rule> rules;
  for (const std::string& peer : fault.peers) {
    const std::string suffix = rules.empty() ? "" : fmt::format(".{}", rules.size() + 1);
    rules.push_back({rule_path(fault.id + suffix), rule_json(fault, peer)});
  }
  return rules;
}

std::vector<ActiveNodeFault> parse_link_faults(const json::object& body, const std::string& name) {
  std::vector<ActiveLinkFault> links;
  if (const json::array* rules = net::find_array(body, "faults")) {
    for (const json::value& rule : *rules) {
      if (rule.is_object()) {
        add_rule(links, rule.get_object());
      }
    }
  }
  std::vector<ActiveNodeFault> faults;
  faults.reserve(links.size());
  for (const ActiveLinkFault& fault : links) {
    faults.push_back(
        {.id = fault.link.id,
         .kind = fault.kind,
         .description = describe(fault.link, name),
         .time_left = fault.link.duration,
         .rule_paths = fault.rule_paths,
         .effect = fmt::format("matched {} messages, dropped {}", fault.matched, fault.dropped),
         .details = {{"messages", fault.matched}, {"drops", fault.dropped}}});
  }
  return faults;
}

}  // namespace graftd::chaos
