#include "net/rest/inspection.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/text/byte_size.hpp"
#include "core/text/json_writer.hpp"
#include "core/time/duration.hpp"
#include "net/clients/activity.hpp"
#include "net/http/served_by_header.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ostream>
#include <set>

// The subcommands du and top.

namespace graftd::client {
namespace {

namespace json = boost::json;

std::string size_cell(const json::object& object, std::string_view name) {
  return format_bytes(number_field(object, name));
}

std::string time_cell(const json::object& object, std::string_view name) {
  return format_duration(round_duration(Duration(number_field(object, name))));
}

// Returns the IDs of the members by their advertised client addresses.
std::multimap<HostPort, std::string> list_members(Context& context) {
  const cli::CallResult result =
      context.cluster.call("GET", "/v1/members", "level=local", "", cli::RequestKind::read);
  std::multimap<HostPort, std::string> members;
  for (const json::object& member :
       objects_in(parse_object(result ? &*result : nullptr), "members")) {
    if (const auto address = parse_endpoint(bytes_field(member, "http_address"))) {
      members.emplace(*address, bytes_field(member, "id"));
    }
  }
  return members;
}

// Adds the rows of the table `name` in `body`, a response of one member, to `table`.
void add_loads(const json::object& body, std::string_view name, net::LoadTable& table) {
  for (const json::object& row : objects_in(body, name)) {
    const net::Load load{.requests = number_field(row, "requests"),
                         .bytes = number_field(row, "bytes"),
                         .time = Duration(number_field(row, "time_us")),
                         .leases = number_field(row, "leases"),
                         .watches = number_field(row, "watches"),
                         .watch_lag = number_field(row, "watch_lag"),
                         .watch_stall = Duration(number_field(row, "watch_stall_us"))};
    const std::string prefix = bytes_field(row, "prefix");
    if (!row.contains("address")) {
      table.add(prefix, load);
      continue;
    }
    const auto client = std::make_shared<const net::ClientName>(client_of(row));
    const bool has_prefix = row.contains("prefix") || row.contains("prefix_base64");
    table.add(client->id,
              load,
              client,
              has_prefix ? std::optional<std::string_view>(prefix) : std::nullopt);
  }
}

std::string format_loads(const std::vector<json::object>& loads, bool of_clients) {
  std::vector<cli::Row> rows = {
      {of_clients ? "CLIENT" : "PREFIX", "REQUESTS", "BYTES", "TIME", "WATCHES", "LAG", "LEASES"}};
  if (of_clients) {
    rows.front().emplace_back("MAIN PREFIX");
  }
  for (const json::object& load : loads) {
    std::string prefix = bytes_field(load, "prefix");
    if (prefix.empty()) {
      prefix = load.contains("prefix") ? "(all keys)" : "-";
    }
    rows.push_back({of_clients ? client_of(load).describe() : prefix,
                    cli::field_text(load, "requests"),
                    size_cell(load, "bytes"),
                    time_cell(load, "time_us"),
                    cli::field_text(load, "watches"),
                    cli::field_text(load, "watch_lag"),
                    cli::field_text(load, "leases")});
    if (of_clients) {
      rows.back().push_back(prefix);
    }
  }
  return cli::format_table(std::move(rows));
}

std::string format_slow_requests(const std::vector<json::object>& requests) {
  std::vector<cli::Row> rows = {
      {"SLOW REQUEST AT", "MEMBER", "TOOK", "MOSTLY", "CLIENT", "METHOD", "KEY"}};
  for (const json::object& request : requests) {
    const std::string_view stage = std::ranges::max(stage_names, {}, [&](std::string_view name) {
      return number_field(request, fmt::format("{}_us", name));
    });
    rows.push_back({cli::field_text(request, "time").substr(0, 19) + "Z",
                    cli::field_text(request, "member"),
                    time_cell(request, "took_us"),
                    std::string(stage),
                    client_of(request).describe(),
                    bytes_field(request, "method"),
                    bytes_field(request, "key")});
  }
  return requests.empty() ? "" : "\n" + cli::format_table(std::move(rows));
}

std::string format_client_errors(const std::vector<json::object>& errors) {
  std::vector<cli::Row> rows = {{"ERRORS", "CODE", "MEMBER", "CLIENT", "LATEST"}};
  for (const json::object& error : errors) {
    rows.push_back({cli::field_text(error, "count"),
                    cli::field_text(error, "code"),
                    cli::field_text(error, "member"),
                    client_of(error).describe(),
                    bytes_field(error, "request") + ": " + bytes_field(error, "message")});
  }
  return errors.empty() ? "" : "\n" + cli::format_table(std::move(rows));
}

void print_top(Context& context,
               net::LoadTables tables,
               std::vector<json::object> errors,
               std::vector<json::object> slow_requests) {
  const std::size_t limit = context.options.limit != 0 ? context.options.limit : 10;
  const auto first_rows = [limit](std::vector<json::object> rows) {
    rows.resize(std::min(rows.size(), limit));
    return rows;
  };
  const json::object sum = json::parse(rest::top_json({std::move(tables)})).as_object();
  const std::vector<json::object> clients = first_rows(objects_in(sum, "clients"));
  const std::vector<json::object> prefixes = first_rows(objects_in(sum, "prefixes"));
  std::ranges::sort(slow_requests, std::greater(), [](const json::object& request) {
    return bytes_field(request, "time");
  });
  slow_requests = first_rows(std::move(slow_requests));
  std::ranges::sort(errors, std::greater(), [](const json::object& error) {
    return number_field(error, "count");
  });
  errors = first_rows(std::move(errors));
  if (context.options.output == OutputFormat::json) {
    context.streams.out << json::serialize(
                               json::object{{"clients", json::value_from(clients)},
                                            {"prefixes", json::value_from(prefixes)},
                                            {"errors", json::value_from(errors)},
                                            {"slow_requests", json::value_from(slow_requests)}})
                        << "\n";
  } else {
    context.streams.out << format_loads(clients, /*of_clients=*/true) << "\n"
                        << format_loads(prefixes, /*of_clients=*/false)
                        << format_client_errors(errors) << format_slow_requests(slow_requests);
  }
}

}  // namespace

std::vector<json::object> objects_in(const json::object& body, std::string_view name) {
  std::vector<json::object> objects;
  if (const json::value* array = body.if_contains(name); array != nullptr && array->is_array()) {
    for (const json::value& element : array->get_array()) {
      objects.push_back(element.is_object() ? element.get_object() : json::object());
    }
  }
  return objects;
}

json::object parse_object(const http::Response* response) {
  boost::system::error_code ec;
  json::value body = response != nullptr && is_success(*response) ? json::parse(response->body, ec)
                                                                  : json::value();
  return body.is_object() ? std::move(body.get_object()) : json::object();
}

net::ClientName client_of(const json::object& object) {
  return {bytes_field(object, "user"),
          bytes_field(object, "address"),
          bytes_field(object, "user_agent")};
}

int run_du(Context& context) {
  if (context.operands.size() > 1) {
    throw cli::UsageError("du takes at most one key prefix: du /registry/");
  }
  if (!context.options.at.is_latest() && context.archive == nullptr) {
    throw cli::UsageError("du -at requires -from, because a member adds up only its latest state");
  }
  std::string query = "prefix=";
  if (!context.operands.empty()) {
    query += http::percent_encode(context.operands.front());
  }
  query += fmt::format("&limit={}", context.options.limit != 0 ? context.options.limit : 30);
  if (context.options.local) {
    query += "&level=local";
  }
  return report_read(
      context,
      context.cluster.call("GET", "/v1/usage", query, "", cli::RequestKind::read),
      [](const json::value& body) {
        const json::object total = body.is_object() ? body.get_object() : json::object();
        std::vector<cli::Row> rows = {{"KEYS", "LIVE", "HISTORY", "PREFIX"}};
        const bool has_memory = total.contains("memory_bytes");
        if (has_memory) {
          rows.back().insert(rows.back().begin(), "MEMORY");
        }
        const auto add_row = [&](const json::object& usage, std::string name) {
          rows.push_back({cli::field_text(usage, "keys"),
                          size_cell(usage, "live_bytes"),
                          size_cell(usage, "history_bytes"),
                          std::move(name)});
          if (has_memory) {
            rows.back().insert(rows.back().begin(), size_cell(usage, "memory_bytes"));
          }
        };
        for (const json::object& segment : objects_in(total, "segments")) {
          add_row(segment, bytes_field(segment, "prefix") + (segment.contains("group") ? "*" : ""));
        }
        const std::uint64_t segments = number_field(total, "segment_count");
        add_row(total,
                segments < rows.size() ? "total" : fmt::format("total of {} segments", segments));
        return cli::format_table(std::move(rows));
      });
}

// A member can be both an endpoint and in the member list, under different addresses.
int run_top(Context& context) {
  expect_operands(context, 0, "top takes no operands; -limit sets the number of rows");
  std::vector<HostPort> addresses = context.cluster.endpoints();
  std::vector<std::string> ids(addresses.size());  // Empty for the endpoints.
  for (const auto& [address, id] : list_members(context)) {
    if (!std::ranges::contains(context.cluster.endpoints(), address)) {
      addresses.push_back(address);
      ids.push_back(id);
    }
  }
  const std::vector<cli::HttpResult> results = context.cluster.get_from_each(
      addresses, "/v1/top", std::min<Duration>(context.options.timeout, std::chrono::seconds(2)));
  net::LoadTables tables;
  std::vector<json::object> errors;
  std::vector<json::object> slow_requests;
  std::set<std::string> members;
  std::set<std::string> failures;
  bool is_denied = false;
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (members.contains(ids[i])) {
      continue;
    }
    const bool has_responded = results[i].has_value() && http::is_from_node(*results[i]);
    const json::object body = parse_object(has_responded ? &*results[i] : nullptr);
    if (body.empty()) {
      failures.insert((ids[i].empty() ? "" : ids[i] + ": ") +
                      cli::describe_failure(addresses[i], results[i]));
      is_denied = is_denied || (has_responded && results[i]->status / 100 == 4);
    } else if (const std::string member = header_or_empty(*results[i], http::served_by_header);
               members.insert(member).second) {
      add_loads(body, "clients", tables.clients);
      add_loads(body, "prefixes", tables.prefixes);
      for (json::object& error : objects_in(body, "errors")) {
        errors.emplace_back(std::move(error))["member"] = member;
      }
      for (json::object& request : objects_in(body, "slow_requests")) {
        slow_requests.emplace_back(std::move(request))["member"] = member;
      }
    }
  }
  if (!members.empty()) {
    print_top(context, std::move(tables), std::move(errors), std::move(slow_requests));
  }
  for (const std::string& failure : failures) {
    context.streams.err << "graftd client: " << failure << "\n";
  }
  if (failures.empty()) {
    return 0;
  }
  return members.empty() && !is_denied ? exit_unavailable : exit_failure;
}

}  // namespace graftd::client
