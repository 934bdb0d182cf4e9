#include "cmd/chaos/node_clients.hpp"

#include "net/encoding/json_value.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <random>

namespace graftd::chaos {
namespace {

std::string client_rule_path(std::string_view id) { return fmt::format("/chaos/clients/{}", id); }

ActiveNodeFault parse_client_fault(const boost::json::object& rule,
                                   faults::ClientFaultKind kind,
                                   const std::string& name) {
  const faults::ClientFaultWords& words = faults::words_of(kind);
  const std::string id(net::get_string(rule, "id"));
  const std::uint64_t seed = net::get_uint(rule, "seed").value_or(0);
  const std::uint64_t seen = net::get_uint(net::find_path(rule, "counts.seen")).value_or(0);
  const std::uint64_t hit = net::get_uint(net::find_path(rule, "counts.hit")).value_or(0);
  return {.id = id,
          .kind = "clients",
          .description = describe(kind, seed, name),
          .time_left = net::get_uint(rule, "ttl_ns").transform([](std::uint64_t nanoseconds) {
            return Nanoseconds(nanoseconds);
          }),
          .rule_paths = {client_rule_path(id)},
          .effect = fmt::format("hit {} of {} {}", hit, seen, words.chances),
          .details = {{"fault", words.name}, {"seed", seed}, {"seen", seen}, {"hit", hit}}};
}

}  // namespace

std::uint64_t random_seed() {
  constexpr std::uint64_t seeds = 1'000'000;
  return std::random_device()() % seeds;
}

std::string describe(faults::ClientFaultKind kind, std::uint64_t seed, const std::string& nodes) {
  const faults::ClientFaultWords& words = faults::words_of(kind);
  return fmt::format("clients {} (seed {}) on {}: {}", words.name, seed, nodes, words.description);
}

Rule client_rule(const std::string& id,
                 faults::ClientFaultKind kind,
                 std::uint64_t seed,
                 std::optional<Nanoseconds> duration) {
  boost::json::object body = {{"fault", faults::words_of(kind).name}, {"seed", seed}};
  if (duration) {
    body["ttl_ns"] = duration->count();
  }
  return {client_rule_path(id), boost::json::serialize(body)};
}

std::vector<ActiveNodeFault> parse_client_faults(const boost::json::object& body,
                                                 const std::string& name) {
  std::vector<ActiveNodeFault> active;
  if (const boost::json::array* rules = net::find_array(body, "client_faults")) {
    for (const boost::json::value& value : *rules) {
      const boost::json::object* rule = value.if_object();
      if (const auto kind = rule == nullptr
                                ? std::nullopt
                                : faults::find_client_fault(net::get_string(*rule, "fault"))) {
        active.push_back(parse_client_fault(*rule, *kind, name));
      }
    }
  }
  return active;
}

}  // namespace graftd::chaos
