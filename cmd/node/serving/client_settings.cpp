#include "cmd/node/serving/client_settings.hpp"

#include "cmd/cli/logging/log.hpp"
#include "net/etcd/gateway.hpp"
#include "net/http/served_by_header.hpp"
#include "net/rest/chaos.hpp"
#include "net/service/overload.hpp"
#include "store/state/value_files.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>

namespace graftd::node {

rest::Limits make_api_limits(const Options& options) {
  rest::Limits limits;
  limits.request_bytes_max = options.replica.request_bytes_max;
  limits.pairs_max = options.replica.txn_ops_max;
  limits.settings = options.replica.limit_settings;
  return limits;
}

net::ClientBudgetOptions make_budget_options(const Options& options) {
  // The value files stay open, and with their garbage take up to three times the quota.
  const auto value_files = std::min<std::size_t>(
      {3 * options.configured_quota_bytes() / store::state::ValueFiles::file_bytes_min,
       2048,
       options.open_files_max / 3});
  net::ClientBudgetOptions budget = service::client_port_budget(
      options.replica, options.client_memory_bytes, options.open_files_max - value_files);
  budget.flag = options.name_of(Setting::client_memory);
  return budget;
}

http::ServerOptions make_http_options(const Options& options) {
  http::ServerOptions http;
  http.origin_check.hosts = options.allowed_hosts;
  http.origin_check.hosts_flag = options.name_of(Setting::host);
  http.response_headers = {{std::string(http::served_by_header), options.id.text}};
  const std::size_t request_bytes_max = options.replica.request_bytes_max;
  http.body_bytes_max = std::max(http.body_bytes_max, 2 * request_bytes_max);
  http.body_limit_for_path =
      [request_bytes_max](const std::string& path) -> std::optional<std::size_t> {
    if (rest::is_chaos_path(path)) {
      return rest::priority_body_bytes_max;
    }
    return etcd::is_gateway_path(path) ? etcd::gateway_body_bytes_max(request_bytes_max)
                                       : rest::body_limit_for(path);
  };
  http.body_size_advice =
      options.replica.limit_settings.request_bytes_max.advice(request_bytes_max);
  http.is_priority = [](const std::string& path) {
    return rest::is_chaos_path(path) || rest::is_priority_path(path);
  };
  http.logger = logging::detail_logger(logging::Level::warn, "HTTP server problem");
  http.certificates = options.certificates;
  http.requires_client_certificate = options.requires_client_certificate();
  http.routes = rest::list_routes().size();
  return http;
}

auth::AccessPolicy make_access_policy(const Options& options) {
  const bool allows_plaintext =
      options.has_plain_client_listener || (options.insecure && !options.certs_directory.empty());
  auth::TlsMode tls_mode = auth::TlsMode::required;
  if (!options.client_uses_tls()) {
    tls_mode = auth::TlsMode::disabled;
  } else if (allows_plaintext) {
    tls_mode = auth::TlsMode::optional;
  }
  return {.tls_mode = tls_mode,
          .rules = options.policy.access,
          .certificates_name_users =
              options.policy.access.certificates_always_name_users || options.client_cert_auth,
          .login_ttl = options.login_ttl,
          .bcrypt_cost = options.bcrypt_cost,
          .hash_threads = options.hash_threads};
}

}  // namespace graftd::node
