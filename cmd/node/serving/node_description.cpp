#include "cmd/node/serving/node_description.hpp"

#include "cmd/node/serving/client_settings.hpp"
#include "core/time/duration.hpp"
#include "net/encoding/url_userinfo.hpp"
#include "net/loop/clock.hpp"

#include <string>
#include <string_view>

namespace graftd::node {

namespace {

std::string_view trace_flag_value(event::TraceLevel trace) {
  switch (trace) {
    case event::TraceLevel::off:
    case event::TraceLevel::summary:
      return "off";
    case event::TraceLevel::core:
      return "core";
    case event::TraceLevel::full:
      return "full";
  }
  return "";
}

rest::NodeInfo make_node_info(const Options& options) {
  const replica::Options& replica = options.replica;
  const http::ServerOptions http = make_http_options(options);
  return {.version = GRAFTD_VERSION,
          .uptime = {},
          .limits = {{"request_bytes_max", replica.request_bytes_max},
                     {"txn_ops_max", replica.txn_ops_max},
                     {"body_bytes_max", http.body_bytes_max},
                     {"header_bytes_max", http.header_bytes_max},
                     {"target_bytes_max", http.target_bytes_max},
                     {"connections_max", make_budget_options(options).limits.connections},
                     {"requests_max", replica.pending_requests_max},
                     {"pending_bytes_max", replica.pending_bytes_max},
                     {"uncommitted_bytes_max", replica.uncommitted_bytes_max},
                     {"sessions_max", replica.sessions_max}},
          .settings = {{"election-timeout", format_duration(replica.election_timeout)},
                       {"heartbeat", format_duration(replica.heartbeat_interval)},
                       {"trace", std::string(trace_flag_value(replica.trace))},
                       {"chaos", options.chaos ? "on" : "off"},
                       {"vizor", net::strip_userinfo(options.vizor_url)}},
          .raft_address = to_string(options.raft_advertised)};
}

void report_lowered_trace(rest::NodeInfo& node) {
  for (auto& [name, value] : node.settings) {
    if (name == "trace") {
      value = trace_flag_value(event::TraceLevel::core);
    }
  }
}

}  // namespace

NodeDescription::NodeDescription(const Options& options, const HttpCallbacks& callbacks)
    : callbacks_(callbacks),
      is_trace_automatic_(options.replica.is_trace_automatic),
      info_(make_node_info(options)),
      started_at_(callbacks.now()) {}

void NodeDescription::update_clocks(Instant now) {
  info_.uptime = now - started_at_;
  info_.time = net::wall_now();
}

void NodeDescription::update_status(const net::ClientBudget& budget, auth::Authorizer& authorizer) {
  info_.watches = budget.stats().used.watches;
  info_.health = callbacks_.health(false);
  info_.full_health = callbacks_.health(true);
  if (is_trace_automatic_ && authorizer.current_state().revision != Revision{}) {
    report_lowered_trace(info_);
  }
}

}  // namespace graftd::node
