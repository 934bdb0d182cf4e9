#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "core/time/duration.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <string>
#include <vector>

// The subcommand lease.

namespace graftd::client {
namespace {

std::string format_ms_field(const boost::json::value& lease, std::string_view name) {
  const boost::json::value* ms = lease.as_object().if_contains(name);
  return ms != nullptr && ms->is_int64()
             ? format_duration(std::chrono::milliseconds(ms->get_int64()))
             : "-";
}

std::string format_grant(const boost::json::value& body) {
  return format_lease_id(number_field(body.as_object(), "lease")) + "\n";
}

std::string format_leases(const boost::json::value& body) {
  std::vector<cli::Row> rows = {{"LEASE", "TTL", "REMAINING", "KEYS"}};
  const boost::json::value* leases = body.as_object().if_contains("leases");
  for (const boost::json::value& lease :
       leases == nullptr ? boost::json::array() : leases->as_array()) {
    rows.push_back({format_lease_id(number_field(lease.as_object(), "lease")),
                    format_ms_field(lease, "ttl_ms"),
                    format_ms_field(lease, "left_ms"),
                    cli::field_text(lease, "keys")});
  }
  return cli::format_table(rows);
}

std::string format_lease(const boost::json::value& body) {
  std::string text = fmt::format(
      "TTL {}, {} remaining\n", format_ms_field(body, "ttl_ms"), format_ms_field(body, "left_ms"));
  const boost::json::value* keys = body.as_object().if_contains("keys");
  for (const boost::json::value& entry :
       keys == nullptr ? boost::json::array() : keys->as_array()) {
    text += escape_controls(bytes_field(entry.as_object(), "key")) + "\n";
  }
  return text;
}

bool may_exist(Context& context, std::uint64_t lease) {
  const cli::CallResult result = context.cluster.call(
      "GET", fmt::format("/v1/leases/{}", lease), "", "", cli::RequestKind::read);
  return !result || result->status != status_not_found;
}

}  // namespace

std::string format_lease_id(std::uint64_t id) { return fmt::format("{:016x}", id); }

// Most IDs have 16 digits in decimal too, but only the hexadecimal form has leading zeros.
std::uint64_t parse_lease_id(Context& context, std::string_view text) {
  const auto hexadecimal = parse_number<std::uint64_t>(text, 16);
  const auto decimal = parse_number<std::uint64_t>(text);
  if (!hexadecimal && !decimal) {
    throw cli::UsageError(fmt::format(
        "\"{}\" is not a lease ID; use the 16 hexadecimal digits that `lease grant 30s` prints",
        text));
  }
  if (!decimal || decimal == hexadecimal) {
    return *hexadecimal;
  }
  if (text.size() == 16 && (text.starts_with('0') || may_exist(context, *hexadecimal))) {
    return *hexadecimal;
  }
  throw cli::UsageError(
      fmt::format("\"{}\" seems to be a decimal ID, as in JSON, but this command takes 16 "
                  "hexadecimal digits; write {}, or convert a decimal ID with printf %016x",
                  text,
                  format_lease_id(*decimal)));
}

int run_lease(Context& context) {
  const std::string action = context.operands.empty() ? "list" : context.operands.front();
  if (action == "list" && context.operands.size() <= 1) {
    return report_read(context,
                       context.cluster.call("GET", "/v1/leases", "", "", cli::RequestKind::read),
                       format_leases);
  }
  if (context.operands.size() != 2) {
    throw cli::UsageError(
        "lease takes list, grant TIME, show ID, renew ID or revoke ID: lease grant 30s");
  }
  const std::string& operand = context.operands[1];
  if (action == "grant") {
    const Duration ttl = cli::parse_duration_flag("lease grant", operand);
    const std::string query = "ttl=" + format_duration(ttl);
    return report_read(
        context,
        context.cluster.call("POST", "/v1/leases", query, "", cli::RequestKind::idempotent_write),
        format_grant);
  }
  const std::string path = fmt::format("/v1/leases/{}", parse_lease_id(context, operand));
  if (action == "show") {
    return report_read(
        context, context.cluster.call("GET", path, "", "", cli::RequestKind::read), format_lease);
  }
  if (action == "renew") {
    return report_write(
        context, context.cluster.call("POST", path + "/keepalive", "", "", cli::RequestKind::read));
  }
  return report_write(
      context, context.cluster.call("DELETE", path, "", "", cli::RequestKind::idempotent_write));
}

}  // namespace graftd::client
