#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/output.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/ascii.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <string>
#include <vector>

namespace graftd {
namespace {

std::string time_text(const boost::json::value& lease, std::string_view name) {
  const boost::json::value* ms = lease.as_object().if_contains(name);
  return ms != nullptr && ms->is_int64() ? to_string(std::chrono::milliseconds(ms->get_int64()))
                                         : "-";
}

std::string grant_text(const boost::json::value& body) { return cell(body, "lease") + "\n"; }

std::string leases_text(const boost::json::value& body) {
  std::vector<Row> rows = {{"LEASE", "TTL", "REMAINING", "KEYS"}};
  const boost::json::value* leases = body.as_object().if_contains("leases");
  for (const boost::json::value& one :
       leases == nullptr ? boost::json::array() : leases->as_array()) {
    rows.push_back({cell(one, "lease"),
                    time_text(one, "ttl_ms"),
                    time_text(one, "left_ms"),
                    cell(one, "keys")});
  }
  return table(rows);
}

std::string lease_text(const boost::json::value& body) {
  std::string text =
      "TTL " + time_text(body, "ttl_ms") + ", " + time_text(body, "left_ms") + " remaining\n";
  const boost::json::value* keys = body.as_object().if_contains("keys");
  for (const boost::json::value& one : keys == nullptr ? boost::json::array() : keys->as_array()) {
    text += cell(one, "key") + "\n";
  }
  return text;
}

}  // namespace

int manage_leases(ClientRun& run) {
  const std::string what = run.operands.empty() ? "list" : run.operands.front();
  if (what == "list" && run.operands.size() <= 1) {
    return report(run, run.caller.ask("GET", "/v1/leases", "", "", Effect::read), leases_text);
  }
  if (run.operands.size() != 2) {
    throw BadUsage("lease takes list, grant TIME, show ID, renew ID or revoke ID: lease grant 30s");
  }
  const std::string& word = run.operands[1];
  if (what == "grant") {
    const Duration time = parse_duration("lease grant", word);
    const std::string query = "ttl=" + std::to_string(time.count() / 1000) + "ms";
    return report(
        run, run.caller.ask("POST", "/v1/leases", query, "", Effect::write_once), grant_text);
  }
  if (!std::ranges::all_of(word, is_digit)) {
    throw BadUsage("\"" + word +
                   "\" is not a lease ID; use the number that `lease grant 30s` prints");
  }
  const std::string path = "/v1/leases/" + word;
  if (what == "show") {
    return report(run, run.caller.ask("GET", path, "", "", Effect::read), lease_text);
  }
  if (what == "renew") {
    return report_write(run, run.caller.ask("POST", path + "/keepalive", "", "", Effect::read));
  }
  return report_write(run, run.caller.ask("DELETE", path, "", "", Effect::write_once));
}

}  // namespace graftd
