#include "cmd/node/peer_query.hpp"

#include "core/bytes.hpp"
#include "core/kv/quota.hpp"
#include "net/peers/handshake.hpp"
#include "net/peers/query.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <future>
#include <utility>
#include <variant>

namespace graftd::node {

std::string encode_peer_query(const PeerQuery& query) {
  std::string body;
  ByteWriter out(body);
  out.text(query.cluster.text);
  out.varint(query.entry_index.value);
  out.boolean(query.join.has_value());
  if (query.join) {
    kv::write_request(out, *query.join);
  }
  return body;
}

std::optional<PeerQuery> decode_peer_query(std::string_view body) {
  ByteReader in(body);
  PeerQuery query{.cluster = {std::string(in.text())}, .entry_index = {in.varint()}};
  if (in.boolean()) {
    const kv::Request request = kv::read_request(in);
    const auto* join = std::get_if<kv::JoinRequest>(&request);
    if (join == nullptr || join->storage_id.value == 0 || !are_valid_peer_urls(join->peer_urls) ||
        address_of_url(join->raft_address).empty() ||
        std::max(join->quota_bytes, join->strict_quota_bytes) > kv::quota_bytes_max) {
      return std::nullopt;
    }
    query.join = *join;
  }
  return in.ok() ? std::optional(std::move(query)) : std::nullopt;
}

std::string encode_peer_report(PeerReport report) {
  report.configuration.hash_key = {};
  std::string body;
  ByteWriter out(body);
  out.text(report.node.text);
  out.fixed64(report.backup_id);
  out.fixed64(report.initial_member_id);
  out.boolean(report.can_bootstrap);
  out.text(report.candidate.text);
  out.text(report.cluster.text);
  out.fixed64(report.storage_id.value);
  write_configuration(out, report.configuration);
  out.varint(report.configuration_index.value);
  out.boolean(report.is_committed);
  out.boolean(report.is_current);
  out.boolean(report.is_leader);
  out.varint(report.last_index.value);
  out.varint(report.entry_term.value);
  out.boolean(report.has_joined);
  out.text(report.join_rejection);
  return body;
}

std::optional<PeerReport> decode_peer_report(std::string_view body) {
  ByteReader in(body);
  PeerReport report{.node = {std::string(in.text())},
                    .backup_id = in.fixed64(),
                    .initial_member_id = in.fixed64(),
                    .can_bootstrap = in.boolean(),
                    .candidate = {std::string(in.text())},
                    .cluster = {std::string(in.text())},
                    .storage_id = {in.fixed64()},
                    .configuration = read_configuration(in),
                    .configuration_index = {in.varint()},
                    .is_committed = in.boolean(),
                    .is_current = in.boolean(),
                    .is_leader = in.boolean(),
                    .last_index = {in.varint()},
                    .entry_term = {in.varint()},
                    .has_joined = in.boolean(),
                    .join_rejection = std::string(in.text())};
  const bool is_valid =
      in.ok() && peers::is_valid_id(report.node.text) &&
      (report.configuration.members.empty() || peers::is_valid_id(report.cluster.text));
  return is_valid ? std::optional(std::move(report)) : std::nullopt;
}

PeerSurvey query_peers(const Options& options,
                       const std::vector<HostPort>& addresses,
                       const PeerQuery& query,
                       Duration timeout) {
  const peers::Query encoded{options.id, encode_peer_query(query)};
  std::vector<std::future<peers::QueryResult>> results;
  results.reserve(addresses.size());
  for (const HostPort& address : addresses) {
    results.push_back(std::async(std::launch::async, [&, address] {
      return peers::send_query(address, options.peer_certificates, encoded, timeout);
    }));
  }
  PeerSurvey survey;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    const peers::QueryResult result = results[i].get();
    if (std::optional<PeerReport> report = decode_peer_report(result.body.value_or(""))) {
      report->address = addresses[i];
      survey.reports.push_back(*std::move(report));
      continue;
    }
    if (result.connected) {
      survey.other_servers.push_back(addresses[i]);
    }
    survey.errors += fmt::format("{}{}: {}",
                                 survey.errors.empty() ? "" : "; ",
                                 to_string(addresses[i]),
                                 result.body ? "the response is malformed" : result.error);
  }
  return survey;
}

void add_peer_address(std::vector<HostPort>& addresses, const std::string& url) {
  const auto parsed = parse_endpoint(url);
  const auto* address = std::get_if<HostPort>(&parsed);
  if (address != nullptr && std::ranges::find(addresses, *address) == addresses.end()) {
    addresses.push_back(*address);
  }
}

std::vector<HostPort> other_peer_addresses(const Configuration& members, const NodeId& self) {
  std::vector<HostPort> addresses;
  for (const auto& [id, member] : members.members) {
    if (id == self) {
      continue;
    }
    add_peer_address(addresses, member.raft_address);
    for (const std::string& url : member.peer_urls) {
      add_peer_address(addresses, url);
    }
  }
  return addresses;
}

}  // namespace graftd::node
