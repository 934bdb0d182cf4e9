#include "net/api/responses.hpp"

#include "core/json_writer.hpp"
#include "core/overloaded.hpp"
#include "net/api/leases.hpp"
#include "net/api/openapi.hpp"
#include "net/api/transaction.hpp"
#include "net/api/watch.hpp"
#include "net/etcd_version.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <array>
#include <chrono>
#include <string_view>
#include <utility>

namespace graftd {

namespace {

namespace json = boost::json;

std::string hex_text(std::uint64_t value) {
  std::string text;
  append_hex(text, value);
  return text;
}

std::string_view name_of(MemberRole role) {
  return role == MemberRole::voter ? "voter" : "learner";
}

json::object member_json(const MemberReport& report) {
  return {
      {"id", report.id.text},
      {"role", name_of(report.member.role)},
      {"is_leader", report.leader},
      {"reachable", report.reachable},
      {"raft_address", report.member.raft_address},
      {"http_address", report.member.http_address},
      {"match", report.match.value},
      {"lag", report.lag},
      {"last_contact_us",
       report.last_contact_us < 0 ? json::value(nullptr) : json::value(report.last_contact_us)},
      {"storage_id", to_text(report.member.directory)},
      {"promote", report.member.promote},
  };
}

json::object facts_json(const ApiFacts& facts) {
  json::object limits;
  for (const auto& [name, value] : facts.limits) {
    limits[name] = value;
  }
  json::object settings;
  for (const auto& [name, value] : facts.settings) {
    settings[name] = value;
  }
  return {
      {"version", facts.version},
      {"time_us", facts.time.time_since_epoch().count()},
      {"uptime_s", std::chrono::duration_cast<std::chrono::seconds>(facts.uptime).count()},
      {"limits", std::move(limits)},
      {"settings", std::move(settings)},
  };
}

std::string members_json(const MembersReport& report) {
  json::array members;
  for (const MemberReport& member : report.members) {
    members.push_back(member_json(member));
  }
  return json::serialize(json::object{{"members", std::move(members)}});
}

std::string status_json(const StatusReport& report, const ApiFacts& facts) {
  json::object status = {
      {"id", report.id.text},
      {"cluster", report.cluster.text},
      {"storage_id", to_text(report.directory)},
      {"incarnation", report.incarnation.value},
      {"role", name_of(report.role)},
      {"member", report.member},
      {"voter", report.voter},
      {"term", report.term.value},
      {"leader", report.leader ? json::value(report.leader->text) : json::value(nullptr)},
      {"leader_http_address", report.leader_http_address},
      {"raft_address", report.raft_address},
      {"http_address", report.http_address},
      {"leader_contact_ms",
       report.leader_contact_ms < 0 ? json::value(nullptr) : json::value(report.leader_contact_ms)},
      {"commit_index", report.commit.value},
      {"applied_index", report.applied.value},
      {"last_index", report.last.value},
      {"last_term", report.last_term.value},
      {"persisted_index", report.persisted.value},
      {"snapshot_index", report.snapshot.value},
      {"first_index", report.log_first.value},
      {"log_bytes", report.log_bytes},
      {"keys", report.keys},
      {"pending_requests", report.waiting},
      {"watches", report.watches},
      {"leases", report.leases},
      {"revision", report.revisions.revision.value},
      {"compacted_revision", report.revisions.compacted.value},
      {"pending_bytes", report.waiting_bytes},
      {"uncommitted_bytes", report.uncommitted_bytes},
      {"leader_changes", report.leader_changes},
      {"refused_messages", report.refused_messages},
      {"caught_up", report.caught_up},
      {"disk_space", name_of(report.disk_space)},
      {"log_hash", hex_text(report.chain.value)},
      {"state_hash", hex_text(report.state.value)},
  };
  if (report.entry && report.entry->index > Index{}) {
    status["entry"] = json::object{{"index", report.entry->index.value},
                                   {"term", report.entry->term.value},
                                   {"log_hash", hex_text(report.entry->chain.value)}};
  }
  for (auto& member : facts_json(facts)) {
    status.insert_or_assign(member.key(), std::move(member.value()));
  }
  return json::serialize(status);
}

HttpResponse leader_report(const StatusReport& report) {
  if (!report.leader) {
    return json_error(503,
                      "no_quorum",
                      "no leader is known; check that a majority of the voters is running",
                      {.leader = {}, .retryable = true});
  }
  return json_response(200,
                       json::serialize(json::object{
                           {"id", report.leader->text},
                           {"http_address", report.leader_http_address},
                           {"term", report.term.value},
                       }));
}

HttpResponse text_response(unsigned status, std::string body) {
  HttpResponse response;
  response.status = status;
  response.headers.emplace_back("Content-Type", "text/plain; charset=utf-8");
  response.body = std::move(body);
  return response;
}

bool hears_leader(const StatusReport& report) {
  return report.leader && report.leader_contact_ms >= 0 &&
         (report.role == RoleName::leader || report.role == RoleName::follower);
}

std::string leader_line(const StatusReport& report) {
  if (hears_leader(report)) {
    return report.leader->text + " is the leader in term " + std::to_string(report.term.value);
  }
  return "this node has no leader; check that a majority of the voters is running and reachable";
}

std::string member_line(const StatusReport& report) {
  return report.voter    ? "this node is a voter"
         : report.member ? "this node is a learner: it is promoted to voter when it has caught up, "
                           "unless it was started with -learner"
                         : "this node is not a member of a cluster yet";
}

std::string applied_line(const StatusReport& report) {
  const std::string applied = "this node has applied entry " + std::to_string(report.applied.value);
  if (report.caught_up) {
    return applied + " and has caught up with the leader";
  }
  return report.committed_lately > report.applied
             ? applied + ", but the leader has committed entry " +
                   std::to_string(report.committed_lately.value)
             : applied + " and is waiting for the leader's commit index";
}

// What is refused all the same. It hinders no others from being started, and reads from being
// answered, so it is told to people alone.
std::string refusal_line(const StatusReport& report) {
  if (!report.refuses.empty()) {
    return "warning: " + report.refuses + "\n";
  }
  return report.disk_space == DiskSpace::enough ? "" : "warning: the disk is full\n";
}

// For balancers, who look at the status, and for people who ask why.
HttpResponse readiness(const StatusReport& report) {
  const std::array<std::pair<bool, std::string>, 3> reasons = {{
      {hears_leader(report), leader_line(report)},
      {report.voter, member_line(report)},
      {report.caught_up, applied_line(report)},
  }};
  bool ready = true;
  std::string body;
  for (const auto& [is_well, line] : reasons) {
    body += (is_well ? "ok: " : "not ready: ") + line + "\n";
    ready = ready && is_well;
  }
  return text_response(ready ? 200 : 503, body + refusal_line(report));
}

HttpResponse version_of(const ApiFacts& facts) {
  const json::object body = {
      {"version", facts.version},
      {"etcdserver", etcd_server_version},
      {"etcdcluster", etcd_cluster_version},
      {"storage", etcd_cluster_version},
  };
  return json_response(200, json::serialize(body));
}

// Whoever restarts a node for this helps it: only the thread that does all the work can hang so.
HttpResponse liveness(const ApiFacts& facts) {
  const std::string since = std::to_string(facts.silence / std::chrono::seconds(1)) + " s";
  return facts.silence < api_silence_max
             ? text_response(200, "ok: this node is live\n")
             : text_response(503,
                             "not live: this node has made no progress for " + since +
                                 "; restart it and keep its log for a bug report\n");
}

HttpResponse openapi_of(const ApiFacts& facts) {
  return json_response(200, openapi_document(facts.version));
}

struct ErrorShape {
  unsigned status;
  std::string_view code;
  bool retryable;
};

ErrorShape shape_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::bad_request:
      return {400, "bad_request", false};
    case ErrorCode::not_found:
      return {404, "not_found", false};
    case ErrorCode::conflict:
      return {409, "conflict", false};
    case ErrorCode::busy:
      return {429, "busy", true};
    case ErrorCode::not_leader:
      return {503, "not_leader", true};
    case ErrorCode::no_quorum:
      return {503, "no_quorum", true};
    case ErrorCode::unavailable:
      return {503, "unavailable", true};
    case ErrorCode::read_only_disk:
      return {503, "no_space", true};
    case ErrorCode::compacted:
      return {410, "compacted", false};
    case ErrorCode::not_yet:
    case ErrorCode::key_repeated:
      return {400, "bad_request", false};
    case ErrorCode::key_missing:
      return {404, "not_found", false};
    case ErrorCode::unauthenticated:
      return {401, "unauthenticated", false};
    case ErrorCode::auth_changed:
      return {503, "unavailable", true};
    case ErrorCode::forbidden:
      return {403, "forbidden", false};
  }
  return {500, "internal", false};
}

std::optional<std::string> leader_of(const Answer& answer) {
  return answer.leader ? std::optional(answer.leader->text) : std::nullopt;
}

HttpResponse render_refused(const Refused& refused, const Answer& answer) {
  const ErrorShape shape = shape_of(refused.code);
  HttpResponse response = json_error(shape.status,
                                     shape.code,
                                     refused.message,
                                     {.leader = leader_of(answer), .retryable = shape.retryable});
  if (refused.code == ErrorCode::busy) {
    response.headers.emplace_back("Retry-After", "1");
  } else if (refused.code == ErrorCode::unauthenticated) {
    response.headers.emplace_back("WWW-Authenticate", "Bearer");
  }
  return response;
}

HttpResponse render_unknown(const Unknown& unknown, const Answer& answer) {
  return json_error(
      504, outcome_unknown, unknown.message, {.leader = leader_of(answer), .retryable = false});
}

constexpr std::size_t headers_usual = 6;  // of keys, with those that every answer has

HttpResponse render_found(const ApiTopic& topic, Found found) {
  if (topic.route == ApiRoute::get_raw) {
    HttpResponse response;
    response.headers.reserve(headers_usual);
    response.headers.emplace_back("Content-Type", "application/octet-stream");
    response.headers.emplace_back("ETag", etag_of(found.revision));
    response.headers.emplace_back("X-Graftd-Revision", std::to_string(found.revision.value));
    response.body = std::move(found.value);
    return response;
  }
  std::string body = "{";
  body.reserve(topic.key.size() + found.value.size() + sizeof(R"({"":""})"));  // and a newline
  bool faithful = append_json_string(body, topic.key);
  body += ':';
  faithful = append_json_string(body, found.value) && faithful;
  body += '}';
  HttpResponse response = json_response(200, std::move(body));
  response.body.pop_back();  // the demo that graftd replaces has no newline there
  if (!faithful) {
    response.headers.emplace_back("X-Graftd-Lossy", "true");
  }
  return response;
}

HttpResponse render_applied(const ApiTopic& topic, const Applied& applied) {
  HttpResponse response;
  response.headers.reserve(headers_usual);
  if (applied.revision == Revision{}) {
    return response;
  }
  response.headers.emplace_back("X-Graftd-Revision", std::to_string(applied.revision.value));
  if (topic.route == ApiRoute::put_raw) {
    response.headers.emplace_back("ETag", etag_of(applied.revision));
  }
  return response;
}

HttpResponse render_missing(const ApiTopic& topic) {
  const bool is_lease = topic.route == ApiRoute::lease || topic.route == ApiRoute::renew_lease;
  return json_error(
      404,
      "not_found",
      is_lease ? "lease not found; it may have expired or been revoked" : "key not found");
}

HttpResponse render_status(const ApiTopic& topic,
                           const StatusReport& report,
                           const ApiFacts& facts) {
  if (topic.route == ApiRoute::readyz) {
    return readiness(report);
  }
  if (topic.route == ApiRoute::leader) {
    return leader_report(report);
  }
  return json_response(200, status_json(report, facts));
}

// X-Graftd-Index: of the entry that a write made; for a read, up to where this server had applied
// the log, which is never older than what the read saw.
Index index_of(const Answer& answer) {
  if (const auto* decided = std::get_if<Decided>(&answer.outcome)) {
    return decided->index;
  }
  const auto* applied = std::get_if<Applied>(&answer.outcome);
  return applied != nullptr ? applied->index : answer.applied;
}

}  // namespace

std::string_view name_of(ErrorCode code) { return shape_of(code).code; }

std::string to_text(DirectoryId directory) { return hex_text(directory.value); }

HttpResponse render_answer(const ApiTopic& topic, const Answer& answer, const ApiFacts& facts) {
  HttpResponse response = std::visit(
      overloaded{
          [&](const Applied& applied) { return render_applied(topic, applied); },
          [&](const Found& found) { return render_found(topic, found); },
          [&](const Missing&) { return render_missing(topic); },
          [](const MembersReport& report) { return json_response(200, members_json(report)); },
          [&](const StatusReport& report) { return render_status(topic, report, facts); },
          [&](const Refused& refused) { return render_refused(refused, answer); },
          [&](const Unknown& unknown) { return render_unknown(unknown, answer); },
          [&](const Listed& listed) { return render_listed(topic, listed); },
          [&](const Decided& decided) { return render_decided(topic, decided); },
          [&](const Watched& watched) {
            return begin_watched(topic, watched.told, answer.revisions.revision);
          },
          [](const Renewed& renewed) { return render_renewed(renewed); },
          [&](const LeasesReport& report) { return render_leases(topic, report); },
      },
      answer.outcome);
  response.route = topic.number;
  response.headers.reserve(response.headers.size() + 3);
  response.headers.emplace_back("X-Graftd-Index", std::to_string(index_of(answer).value));
  response.headers.emplace_back("X-Graftd-Term", std::to_string(answer.term.value));
  if (answer.leader) {
    response.headers.emplace_back("X-Graftd-Leader", answer.leader->text);
  }
  return response;
}

HttpResponse render_local(const ApiTopic& topic, const ApiFacts& facts) {
  HttpResponse response = topic.route == ApiRoute::version   ? version_of(facts)
                          : topic.route == ApiRoute::openapi ? openapi_of(facts)
                                                             : liveness(facts);
  response.route = topic.number;
  return response;
}

}  // namespace graftd
