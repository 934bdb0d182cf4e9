#include "cmd/demo/rounds/history.hpp"

#include "core/text/json_writer.hpp"
#include "core/time/duration.hpp"
#include "net/encoding/json_value.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>

namespace graftd::demo {
namespace {

namespace json = boost::json;

using viz::ingest::StoredEvent;

json::object details_of(const StoredEvent& event) {
  const std::optional<json::value> value = net::parse_json(event.json, {});
  const json::object* details =
      value && value->is_object() ? net::find_object(value->get_object(), "d") : nullptr;
  return details != nullptr ? *details : json::object();
}

std::ptrdiff_t count_hits(const std::vector<Hit>& hits, std::string_view effect) {
  return std::ranges::count(hits, effect, &Hit::effect);
}

}  // namespace

// ---- Collecting ----

void RoundHistory::add(const StoredEvent& event) {
  latest_us_[event.node] = event.wall_us;
  if (event.type == "fault.hit") {
    const json::object details = details_of(event);
    hits_.push_back({.at_us = event.wall_us,
                     .node = event.node,
                     .effect = std::string(net::get_string(details, "effect")),
                     .text = std::string(net::get_string(details, "text")),
                     .lease = net::get_uint(details, "lease").value_or(0),
                     .ttl = Duration(net::get_uint(details, "ttl_us").value_or(0))});
  } else if (event.type == "client.req") {
    add_request(event, details_of(event));
  } else if (event.type == "client.resp" && kind_ == RoundKind::stale) {
    add_response(event, details_of(event));
  } else if (event.type == "txn.apply" && kind_ == RoundKind::lease) {
    add_lease_end(event, details_of(event));
  }
}

void RoundHistory::add_request(const StoredEvent& event, const json::object& details) {
  if (net::get_string(details, "api") != "etcd") {
    return;
  }
  has_used_etcd_api_ = true;
  const std::string_view kind = net::get_string(details, "kind");
  const std::string_view key = net::get_string(details, "key");
  const std::string_view consistency = net::get_string(details, "consistency");
  const bool is_read = !consistency.empty() && !key.empty();
  bool is_chance = false;
  switch (kind_) {
    case RoundKind::lose:
    case RoundKind::late:
      is_chance = (kind == "put" || kind == "txn") && !key.empty() && !is_read;
      break;
    case RoundKind::watch:
      break;  // Every new watch is a hit.
    case RoundKind::lease:
      is_chance = kind == "keepalive";
      break;
    case RoundKind::stale:
      is_chance = event.node == lagging_ && (is_read || kind == "watch");
      if (is_chance && consistency == "local" && !details.contains("rev")) {
        local_reads_[std::string(net::get_string(details, "op"))] = {event.wall_us,
                                                                     std::string(key)};
      }
      break;
  }
  chances_ += is_chance ? 1 : 0;
}

void RoundHistory::add_response(const StoredEvent& event, const json::object& details) {
  const std::optional<std::uint64_t> revision = net::get_uint(details, "rev");
  const auto read = local_reads_.find(std::string(net::get_string(details, "op")));
  if (revision && read != local_reads_.end()) {
    read->second.revision = *revision;
  } else if (revision && net::get_uint(details, "index") > 0U) {
    acknowledged_us_.try_emplace(*revision, event.wall_us);
  }
}

// Every node applies the end of a lease, and the first one dates it.
void RoundHistory::add_lease_end(const StoredEvent& event, const json::object& details) {
  const json::array* revoked = net::find_array(details, "revoked_leases");
  if (revoked == nullptr || revoked->empty()) {
    return;
  }
  const std::uint64_t lease = net::get_uint(&revoked->front()).value_or(0);
  const std::size_t subject = event.description.find("lease ");
  const Hit hit{.at_us = event.wall_us,
                .node = event.node,
                .effect = net::get_bool(details, "expired") ? "expired" : "revoked",
                .text = event.description.substr(std::min(subject, event.description.size())),
                .lease = lease};
  Hit& first = lease_ends_.try_emplace(lease, hit).first->second;
  if (hit.at_us < first.at_us) {
    first = hit;
  }
}

bool RoundHistory::is_complete(const std::vector<std::string>& nodes, std::int64_t wall_us) const {
  const bool holds_write =
      kind_ == RoundKind::late && count_hits(hits_, "held") > count_hits(hits_, "released");
  return !holds_write && std::ranges::all_of(nodes, [&](const std::string& node) {
    const auto latest = latest_us_.find(node);
    return latest != latest_us_.end() && latest->second > wall_us;
  });
}

// ---- Judging ----

// `chances` completes the sentence "The program ...".
std::string RoundHistory::why_no_chance(std::string_view chances) const {
  return has_used_etcd_api_ ? fmt::format("the program {}", chances)
                            : "the program did not use etcd's API at ETCDCTL_ENDPOINTS";
}

std::vector<Hit> RoundHistory::stale_reads() const {
  std::vector<Hit> hits;
  for (const auto& [op, read] : local_reads_) {
    const auto missed = acknowledged_us_.upper_bound(read.revision);
    if (read.revision != 0 && missed != acknowledged_us_.end() && missed->second < read.at_us) {
      hits.push_back({read.at_us,
                      lagging_,
                      "stale",
                      fmt::format("a serializable read of \"{}\" saw revision {}, although the "
                                  "write of revision {} had been acknowledged",
                                  read.key,
                                  read.revision,
                                  missed->first)});
    }
  }
  return hits;
}

RoundEffects RoundHistory::lease_effects(std::int64_t ended_us) const {
  RoundEffects effects{hits_, {}};
  std::map<std::pair<std::string, std::uint64_t>, Duration> holds;  // The TTL by node and lease.
  for (const Hit& hit : hits_) {
    if (hit.effect == "held") {
      holds[{hit.node, hit.lease}] = hit.ttl;
    } else {
      holds.erase({hit.node, hit.lease});
    }
  }
  std::set<std::uint64_t> ended;
  Duration ttl{};
  for (const auto& [hold, held_ttl] : holds) {
    ttl = std::max(ttl, held_ttl);
    const auto end = lease_ends_.find(hold.second);
    if (end != lease_ends_.end() && end->second.at_us <= ended_us &&
        ended.insert(hold.second).second) {
      effects.hits.push_back(end->second);
    }
  }
  if (count_hits(effects.hits, "expired") > 0) {
    return effects;
  }
  if (!holds.empty()) {
    effects.why_not_exercised =
        fmt::format(ended.empty() ? fmt::runtime("the test ended before its TTL of {}")
                                  : fmt::runtime("the test revoked its lease before its TTL of {}"),
                    describe_duration(ttl));
  } else if (!hits_.empty()) {
    effects.why_not_exercised = "the program renewed each held lease through another node";
  } else {
    effects.why_not_exercised = why_no_chance(
        chances_ == 0 ? "renewed no lease" : "sent too few keep-alives; let it run for three TTLs");
  }
  return effects;
}

RoundEffects RoundHistory::effects(std::int64_t ended_us) const {
  RoundEffects effects{hits_, {}};
  switch (kind_) {
    case RoundKind::lose:
    case RoundKind::late:
      if (hits_.empty()) {
        effects.why_not_exercised = why_no_chance(
            chances_ == 0 ? "wrote no key through etcd's API"
                          : "changed too few keys; make at least four writes to one node");
      }
      break;
    case RoundKind::watch:
      if (count_hits(hits_, "waited") == std::ssize(hits_)) {
        effects.why_not_exercised =
            why_no_chance(hits_.empty() ? "opened no watch"
                                        : "got too few events; let a watch report at least four");
      }
      break;
    case RoundKind::lease:
      effects = lease_effects(ended_us);
      break;
    case RoundKind::stale:
      effects.hits = stale_reads();
      if (chances_ == 0) {
        effects.why_not_exercised =
            why_no_chance(fmt::format("read nothing from {}, the follower that lagged", lagging_));
      }
      break;
  }
  std::ranges::stable_sort(effects.hits, {}, &Hit::at_us);
  return effects;
}

}  // namespace graftd::demo
