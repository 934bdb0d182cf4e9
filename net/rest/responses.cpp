#include "net/rest/responses.hpp"

#include "core/base/ensure.hpp"
#include "core/base/overloaded.hpp"
#include "core/text/json_writer.hpp"
#include "net/rest/key_value_json.hpp"
#include "net/rest/leases.hpp"
#include "net/rest/openapi.hpp"
#include "net/rest/transaction.hpp"
#include "net/rest/watch.hpp"
#include "net/service/etcd_version.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <array>
#include <chrono>
#include <string_view>
#include <utility>

namespace graftd::rest {

namespace {

namespace json = boost::json;

std::string to_hex(std::uint64_t value) { return fmt::format("{:016x}", value); }

std::string_view name_of(MemberRole role) {
  return role == MemberRole::voter ? "voter" : "learner";
}

json::object member_json(const kv::MemberStatus& status) {
  return {
      {"id", status.id.text},
      {"role", name_of(status.member.role)},
      {"is_leader", status.is_leader},
      {"reachable", status.reachable},
      {"raft_address", status.member.raft_address},
      {"http_address", status.member.http_address},
      {"match", status.match_index.value},
      {"lag", status.lag ? json::value(*status.lag) : json::value(nullptr)},
      {"last_contact_us",
       status.last_contact_us < 0 ? json::value(nullptr) : json::value(status.last_contact_us)},
      {"storage_id", to_text(status.member.storage_id)},
      {"promote", status.member.auto_promote},
  };
}

json::object node_info_json(const NodeInfo& node) {
  json::object limits;
  for (const auto& [name, value] : node.limits) {
    limits[name] = value;
  }
  json::object settings;
  for (const auto& [name, value] : node.settings) {
    settings[name] = value;
  }
  return {
      {"version", node.version},
      {"time_us", node.time.time_since_epoch().count()},
      {"uptime_s", std::chrono::duration_cast<std::chrono::seconds>(node.uptime).count()},
      {"limits", std::move(limits)},
      {"settings", std::move(settings)},
  };
}

std::string members_json(const kv::MembersResponse& result) {
  json::array members;
  for (const kv::MemberStatus& member : result.members) {
    members.push_back(member_json(member));
  }
  json::array unstarted;
  for (const auto& [id, member] : result.unstarted) {
    const std::string name = member.name.empty() ? fmt::format("{:x}", id) : member.name;
    const std::string peer_url = member.peer_urls.empty() ? "" : member.peer_urls.front();
    unstarted.push_back({{"id", name}, {"is_learner", member.is_learner}, {"peer_url", peer_url}});
  }
  return json::serialize(
      json::object{{"members", std::move(members)}, {"unstarted", std::move(unstarted)}});
}

json::value alarm_json(const kv::StatusResponse& status) {
  if (status.quota.alarms.has(kv::AlarmType::corrupt)) {
    return json::value("CORRUPT");
  }
  if (status.quota.alarms.has(kv::AlarmType::no_space)) {
    return json::value("NOSPACE");
  }
  return json::value(nullptr);
}

std::string status_json(const kv::StatusResponse& status,
                        const NodeInfo& node,
                        const std::string& health) {
  json::object object = {
      {"id", status.id.text},
      {"cluster", status.cluster.text},
      {"storage_id", to_text(status.storage_id)},
      {"incarnation", status.incarnation.value},
      {"role", graftd::name_of(status.role)},
      {"member", status.is_member},
      {"voter", status.is_voter},
      {"term", status.term.value},
      {"leader", status.leader ? json::value(status.leader->text) : json::value(nullptr)},
      {"leader_http_address", status.leader_http_address},
      {"raft_address", status.raft_address},
      {"http_address", status.http_address},
      {"leader_contact_ms",
       status.leader_contact_ms < 0 ? json::value(nullptr) : json::value(status.leader_contact_ms)},
      {"commit_index", status.commit_index.value},
      {"applied_index", status.applied_index.value},
      {"last_index", status.last_index.value},
      {"last_term", status.last_term.value},
      {"persisted_index", status.persisted_index.value},
      {"snapshot_index", status.snapshot_index.value},
      {"first_index", status.first_index.value},
      {"log_bytes", status.log_bytes},
      {"keys", status.keys},
      {"quota_bytes", status.quota.limit_bytes},
      {"quota_member", status.quota_member.text},
      {"used_bytes", status.quota.used_bytes()},
      {"history_bytes", status.quota.history_bytes},
      {"memory_quota_bytes", status.quota.memory_limit_bytes},
      {"memory_used_bytes", status.quota.memory_bytes},
      {"alarm", alarm_json(status)},
      {"pending_requests", status.pending_requests},
      {"watches", node.watches},
      {"leases", status.leases},
      {"revision", status.revisions.current.value},
      {"compacted_revision", status.revisions.compacted.value},
      {"pending_bytes", status.pending_bytes},
      {"uncommitted_bytes", status.uncommitted_bytes},
      {"leader_changes", status.leader_changes},
      {"refused_messages", status.rejected_messages},
      {"service", graftd::name_of(status.service.state())},
      {"caught_up", status.is_caught_up()},
      {"recovering", status.is_recovering()},
      {"disk_space", graftd::name_of(status.disk_space)},
      {"log_hash", to_hex(status.log_hash.value)},
      {"state_hash", to_hex(status.state_hash.value)},
  };
  if (status.entry && status.entry->index > Index{}) {
    object["entry"] = json::object{{"index", status.entry->index.value},
                                   {"term", status.entry->term.value},
                                   {"log_hash", to_hex(status.entry->log_hash.value)}};
  }
  if (!health.empty()) {
    object["health"] = json::parse(health);
  }
  for (auto& field : node_info_json(node)) {
    object.insert_or_assign(field.key(), std::move(field.value()));
  }
  return json::serialize(object);
}

http::Response render_leader(const kv::StatusResponse& status) {
  if (!status.leader) {
    return http::json_error(503,
                            "no_quorum",
                            "no leader is known; check that a majority of the voters is running",
                            {.leader = {}, .retryable = true});
  }
  return http::json_response(200,
                             json::serialize(json::object{
                                 {"id", status.leader->text},
                                 {"http_address", status.leader_http_address},
                                 {"term", status.term.value},
                             }));
}

http::Response render_version(const NodeInfo& node) {
  const json::object body = {
      {"version", node.version},
      {"etcdserver", net::etcd_server_version},
      {"etcdcluster", net::etcd_cluster_version},
      {"storage", net::etcd_cluster_version},
      {"raft_address", node.raft_address},
  };
  return http::json_response(200, json::serialize(body));
}

http::Response render_openapi(const NodeInfo& node) {
  return http::json_response(200, openapi_document(node.version));
}

struct HttpErrorInfo {
  unsigned status;
  std::string_view code;
  bool retryable;
};

HttpErrorInfo to_http_error(kv::ErrorCode code) {
  switch (code) {
    case kv::ErrorCode::bad_request:
      return {400, "bad_request", false};
    case kv::ErrorCode::not_found:
      return {404, "not_found", false};
    case kv::ErrorCode::conflict:
      return {409, "conflict", false};
    case kv::ErrorCode::busy:
      return {429, "busy", true};
    case kv::ErrorCode::not_leader:
      return {503, "not_leader", true};
    case kv::ErrorCode::no_quorum:
    case kv::ErrorCode::quorum_timeout:
      return {503, "no_quorum", true};
    case kv::ErrorCode::unavailable:
      return {503, "unavailable", true};
    case kv::ErrorCode::no_space:
      return {503, "no_space", true};
    case kv::ErrorCode::quota_exceeded:
      return {507, "quota_exceeded", false};
    case kv::ErrorCode::corrupt:
      return {503, "corrupt", false};
    case kv::ErrorCode::compacted:
      return {410, "compacted", false};
    case kv::ErrorCode::future_revision:
    case kv::ErrorCode::duplicate_key:
      return {400, "bad_request", false};
    case kv::ErrorCode::key_not_found:
      return {404, "not_found", false};
    case kv::ErrorCode::unauthenticated:
      return {401, "unauthenticated", false};
    case kv::ErrorCode::auth_changed:
      return {503, "unavailable", true};
    case kv::ErrorCode::forbidden:
      return {403, "forbidden", false};
  }
  return {500, "internal", false};
}

std::optional<std::string> leader_name(const replica::ClientResponse& result) {
  return result.leader ? std::optional(result.leader->text) : std::nullopt;
}

http::Response render_error(const kv::Error& error, const replica::ClientResponse& result) {
  const HttpErrorInfo info = to_http_error(error.code);
  http::Response response =
      http::json_error(info.status,
                       info.code,
                       error.message,
                       {.leader = leader_name(result), .retryable = info.retryable});
  if (error.code == kv::ErrorCode::busy) {
    response.headers.emplace_back("Retry-After", "1");
  } else if (error.code == kv::ErrorCode::unauthenticated) {
    response.headers.emplace_back("WWW-Authenticate", "Bearer");
  }
  return response;
}

http::Response render_unknown(const kv::UnknownOutcome& unknown,
                              const replica::ClientResponse& result) {
  return http::json_error(
      504, "outcome_unknown", unknown.message, {.leader = leader_name(result), .retryable = false});
}

// The number of headers in a key response, including those that render_response() adds.
constexpr std::size_t typical_header_count = 6;

// Returns a function that sends `opening`, the escaped `value` and the end of the object in chunks.
auto stream_key_object(std::string opening, const SharedBytes& value) {
  return [opening = std::move(opening), value, sent = std::size_t{0}](
             const http::ChunkWriter& write_chunk) mutable {
    std::string bytes = std::exchange(opening, {});
    std::string_view rest = value.view().substr(sent);
    append_escaped_slice(bytes, rest);
    sent = value.size() - rest.size();
    bytes += rest.empty() ? "\"}" : "";
    write_chunk({.bytes = std::move(bytes), .last = rest.empty()});
  };
}

// `part` is "key" or "value".
http::Response render_not_utf8(std::string_view part, const std::string& key) {
  return http::json_error(
      406,
      "not_utf8",
      fmt::format("the {} is not UTF-8, so JSON cannot hold it; read the value with GET /v1/kv/{}",
                  part,
                  http::percent_encode(key)));
}

// Renders {"KEY":"VALUE"} as the original Go demo does, without a trailing newline. This format has
// no base64 form, so a value that expands too much is streamed, and one that is not UTF-8 is
// refused.
http::Response render_key_object(const std::string& key, const SharedBytes& value) {
  constexpr std::size_t unstreamed_bytes_min = 4 << 10;
  http::Response response = http::json_response(200, "");
  std::string body = "{";
  body.reserve(key.size() + value.size() + sizeof(R"({"":""})"));
  if (!append_json_string(body, key)) {
    return render_not_utf8("key", key);
  }
  body += ":\"";
  const std::size_t opening_size = body.size();
  const std::size_t size_max = opening_size + unstreamed_bytes_min + escaped_bytes_max(value);
  bool is_streamed = false;
  // Even a streamed value is examined to its end, because the status depends on it.
  for (std::string_view rest = value; !rest.empty();) {
    if (!append_escaped_slice(body, rest)) {
      return render_not_utf8("value", key);
    }
    is_streamed = is_streamed || body.size() > size_max;
    if (is_streamed) {
      body.resize(opening_size);
    }
  }
  if (is_streamed) {
    response.body.clear();
    response.next_chunk = stream_key_object(body.substr(0, opening_size), value);
  } else {
    response.body = std::move(body) + "\"}";
  }
  return response;
}

http::Response render_get(const RouteContext& route, const kv::GetResponse& get) {
  if (route.kind == RouteKind::get_raw) {
    http::Response response;
    response.headers.reserve(typical_header_count);
    response.headers.emplace_back("Content-Type", "application/octet-stream");
    response.headers.emplace_back("ETag", format_etag(get.mod_revision));
    response.headers.emplace_back("X-Graftd-Revision", std::to_string(get.mod_revision.value));
    response.body = get.value.view();
    return response;
  }
  return render_key_object(route.key, get.value.bytes());
}

http::Response render_applied(const RouteContext& route, const kv::AppliedResponse& applied) {
  http::Response response;
  response.headers.reserve(typical_header_count);
  if (route.kind == RouteKind::open_session) {
    response.status = 201;
    response.headers.emplace_back("Content-Type", "text/plain");
    response.body = kv::session_id(route.key, applied.index);
    return response;
  }
  if (applied.revision == Revision{}) {
    return response;
  }
  response.headers.emplace_back("X-Graftd-Revision", std::to_string(applied.revision.value));
  if (route.kind == RouteKind::put_raw) {
    response.headers.emplace_back("ETag", format_etag(applied.revision));
  }
  return response;
}

http::Response render_not_found(const RouteContext& route) {
  const bool is_lease = route.kind == RouteKind::lease || route.kind == RouteKind::keep_alive;
  return http::json_error(
      404,
      "not_found",
      is_lease ? "lease not found; it may have expired or been revoked" : "key not found");
}

http::Response render_status(const RouteContext& route,
                             const kv::StatusResponse& status,
                             const NodeInfo& node) {
  if (route.kind == RouteKind::leader) {
    return render_leader(status);
  }
  return http::json_response(
      200, status_json(status, node, route.sees_everything ? node.full_health : node.health));
}

// Returns the value of X-Graftd-Index. For a write it is the index of the write's log entry. For a
// read it is this member's applied index, which is never older than the data that was read.
Index response_index(const replica::ClientResponse& result) {
  if (const auto* txn = std::get_if<kv::TxnResponse>(&result.body)) {
    return txn->index;
  }
  const auto* applied = std::get_if<kv::AppliedResponse>(&result.body);
  return applied != nullptr ? applied->index : result.applied_index;
}

}  // namespace

std::string_view name_of(kv::ErrorCode code) { return to_http_error(code).code; }

std::string to_text(StorageId storage_id) { return to_hex(storage_id.value); }

// A client that renews a missing lease has lost it.
bool is_normal_outcome(const RouteContext& route, const kv::Response& body) {
  return !std::holds_alternative<kv::Error>(body) &&
         !std::holds_alternative<kv::UnknownOutcome>(body) && route.kind != RouteKind::keep_alive;
}

http::Response render_response(const RouteContext& route,
                               const replica::ClientResponse& result,
                               const NodeInfo& node) {
  http::Response response = std::visit(
      Overloaded{
          [&](const kv::AppliedResponse& applied) { return render_applied(route, applied); },
          [&](const kv::GetResponse& get) { return render_get(route, get); },
          [&](const kv::NotFound&) { return render_not_found(route); },
          [](const kv::MembersResponse& body) {
            return http::json_response(200, members_json(body));
          },
          [&](const kv::StatusResponse& body) { return render_status(route, body, node); },
          [&](const kv::Error& error) { return render_error(error, result); },
          [&](const kv::UnknownOutcome& unknown) { return render_unknown(unknown, result); },
          [&](const kv::RangeResponse& range) { return render_range(route, range); },
          [&](const kv::TxnResponse& txn) { return render_txn(route, txn); },
          [&](const kv::WatchResponse&) {
            return render_watch_start(route, result.revisions.current);
          },
          [&](const kv::KeepAliveResponse& keep_alive) {
            const kv::LeaseRenewal& renewal = keep_alive.renewals.front();
            return renewal.ttl != Duration{} ? render_keep_alive(renewal) : render_not_found(route);
          },
          [&](const kv::LeasesResponse& body) { return render_leases(route, body); },
          [](const kv::PagesResponse&) {
            abort_on_invariant_violation("no route responds with further pages");
            return http::Response();
          },
          [](const kv::ValuesResponse&) {
            abort_on_invariant_violation("no route responds with bare values");
            return http::Response();
          },
      },
      result.body);
  response.route = route.id;
  if (!route.is_anonymous) {
    add_state_headers(response.headers, result);
  }
  return response;
}

void add_state_headers(http::Headers& headers, const replica::ClientResponse& result) {
  headers.reserve(headers.size() + 3);
  headers.emplace_back("X-Graftd-Index", std::to_string(response_index(result).value));
  headers.emplace_back("X-Graftd-Term", std::to_string(result.term.value));
  if (result.leader) {
    headers.emplace_back("X-Graftd-Leader", result.leader->text);
  }
}

http::Response render_local(const RouteContext& route, const NodeInfo& node) {
  http::Response response =
      route.kind == RouteKind::openapi ? render_openapi(node) : render_version(node);
  response.route = route.id;
  return response;
}

}  // namespace graftd::rest
