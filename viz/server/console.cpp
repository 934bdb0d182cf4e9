#include "viz/server/console.hpp"

#include "net/encoding/base64.hpp"
#include "net/encoding/json_text.hpp"
#include "viz/health/diagnosis/rules.hpp"
#include "viz/json_value.hpp"
#include "viz/keys/revert/controllers.hpp"
#include "viz/keys/revert/revert.hpp"
#include "viz/keys/values/value.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <set>

namespace graftd::viz::server {
namespace {

boost::json::object parse_body(std::string_view text) {
  const std::optional<boost::json::value> body = parse_json(text, {});
  return body && body->is_object() ? body->get_object() : boost::json::object();
}

std::string get_bytes(const boost::json::object& body, std::string_view name) {
  return net::decode_base64(get_string(body, name)).value_or("");
}

void add_step(boost::json::array& rows, const revert::Step& step) {
  rows.push_back({{"action", step.action()},
                  {"key_base64", net::encode_base64(step.key)},
                  {"reason", step.skipped}});
}

revert::Plan make_plan(etcdclient::Client& client,
                       const boost::json::object& body,
                       Revision& present) {
  constexpr std::size_t bytes_max = 128 << 20;
  const revert::Scope scope{
      .operands = {get_bytes(body, "operand")},
      .match = get_bool(body, "exact") ? revert::Scope::Match::exact : revert::Scope::Match::prefix,
      .name_space = get_bytes(body, "namespace"),
      .only_deleted = get_bool(body, "deleted"),
      .with_leased = get_bool(body, "leased"),
      .is_destructive = get_bool(body, "destructive")};
  const Revision past{get_uint(body, "revision").value_or(0)};
  if (past == Revision{}) {
    throw revert::PlanError("the revision must be 1 or more");
  }
  std::size_t bytes = 0;
  const auto count = [&](std::size_t added) {
    bytes += sizeof(revert::Step) + added;
    if (bytes > bytes_max) {
      throw revert::PlanError(
          "these keys are too large for vizor; choose a longer prefix, or use graftd client "
          "revert");
    }
  };
  revert::Planner planner(scope);
  read_keys(client, scope, past, [&](const std::string& key, revert::Stored stored) {
    count(key.size() + stored.value.size());
    planner.add_past(key, std::move(stored));
  });
  present = read_keys(client, scope, present, [&](const auto& key, const revert::Stored& stored) {
    count(key.size());
    planner.add_present(key, stored);
  });
  return planner.finish(revert::ask(client));
}

// The reports count as observed at time 0.
std::vector<health::MemberReport> reports_in(const boost::json::object& statuses) {
  std::vector<health::MemberReport> reports;
  for (const auto& member : statuses) {
    const boost::json::object* status = member.value().if_object();
    if (auto report = status != nullptr ? health::report_in_status(*status) : std::nullopt) {
      reports.push_back(*std::move(report));
    }
  }
  return reports;
}

}  // namespace

http::Response list_named_findings(const boost::json::object& statuses) {
  std::vector<health::MemberReport> reports = reports_in(statuses);
  const std::vector<diagnosis::RuleMatch> matches = diagnosis::apply_rules(reports, 0);
  std::ranges::for_each(reports, &health::MemberReport::withhold_names);
  std::set<std::string> without_names;
  for (const diagnosis::RuleMatch& match : diagnosis::apply_rules(reports, 0)) {
    without_names.insert(match.finding.explanation);
  }
  boost::json::array findings;
  for (const diagnosis::RuleMatch& match : matches) {
    if (!without_names.contains(match.finding.explanation)) {
      findings.push_back(to_json_object(match.finding));
    }
  }
  return http::json_response(200, net::to_json_text({{"findings", std::move(findings)}}));
}

http::Response describe_value(const http::Request& request) {
  const boost::json::object body = parse_body(request.body);
  const std::string before = get_bytes(body, "before");
  const values::Description description = values::describe(
      get_bytes(body, "key"),
      get_bytes(body, "value"),
      body.contains("before") ? std::optional<std::string_view>(before) : std::nullopt);
  return http::json_response(
      200,
      net::to_json_text({{"title", description.title},
                         {"lines", boost::json::value_from(description.lines)},
                         {"is_truncated", description.is_truncated},
                         {"is_secret", description.is_secret},
                         {"is_being_deleted", description.is_being_deleted}}));
}

http::Response revert_keys(const http::Request& request, etcdclient::Options cluster) {
  const boost::json::object body = parse_body(request.body);
  etcdclient::Client client(std::move(cluster));
  Revision present{get_uint(body, "present_revision").value_or(0)};
  const bool is_preview = present == Revision{};
  std::size_t written = 0;
  const auto failure = [&](unsigned status, std::string_view code, const std::string& message) {
    return http::json_error(
        status,
        code,
        written == 0 ? message : message + "; preview again to revert the other keys");
  };
  try {
    revert::Plan plan = make_plan(client, body, present);
    const auto writes = std::ranges::count(plan.steps, "", &revert::Step::skipped);
    boost::json::array rows;
    if (is_preview) {
      for (const std::string_view action : {"delete", "change", "restore", "skip"}) {
        for (const revert::Step& step : plan.steps) {
          if (step.action() == action) {
            add_step(rows, step);
          }
        }
      }
    } else {
      require_stopped_controllers(client, plan.steps, [](std::chrono::seconds) {});
      write_steps(client, plan.steps, [&](const revert::Step& step) {
        if (step.skipped.empty()) {
          ++written;
        } else {
          add_step(rows, step);
        }
      });
    }
    return http::json_response(200,
                               net::to_json_text({{"present_revision", present.value},
                                                  {"summary", plan.summary()},
                                                  {"notes", boost::json::value_from(plan.notes)},
                                                  {"writes", writes},
                                                  {"written", written},
                                                  {"rows", std::move(rows)}}));
  } catch (const revert::PlanError& error) {
    return http::bad_request(error.what());
  } catch (const grpc::CallError& error) {
    const bool is_anonymous = error.code == grpc::StatusCode::unauthenticated ||
                              std::string_view(error.what()).ends_with("user name is empty");
    if (error.code == grpc::StatusCode::permission_denied) {
      return failure(403, "forbidden", error.what());
    }
    if (is_anonymous) {
      return failure(401, "unauthenticated", error.what());
    }
    if (std::string_view(error.what()).ends_with("has been compacted")) {
      return failure(410,
                     "compacted",
                     "the revision has been compacted; choose a later one, or read it from an "
                     "archive or a backup with graftd client revert -from");
    }
    if (std::string_view(error.what()).ends_with("is a future revision")) {
      return failure(400, "bad_request", "the store has not reached that revision yet");
    }
    return failure(400, "bad_request", error.what());
  } catch (const etcdclient::Unavailable& error) {
    return failure(502, "cluster_unavailable", error.what());
  }
}

}  // namespace graftd::viz::server
