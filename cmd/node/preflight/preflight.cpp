#include "cmd/node/preflight/preflight.hpp"

#include "cmd/cli/cluster/cluster_client.hpp"
#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/node/cluster/etcd_directory.hpp"
#include "cmd/node/cluster/formation_settings.hpp"
#include "cmd/node/cluster/open_store.hpp"
#include "cmd/node/log/messages.hpp"
#include "cmd/node/options/sizing.hpp"
#include "cmd/node/preflight/etcd_voters.hpp"
#include "cmd/node/serving/client_settings.hpp"
#include "core/text/byte_size.hpp"
#include "core/text/host_port.hpp"
#include "core/time/duration.hpp"
#include "net/encoding/json_text.hpp"
#include "net/encoding/url_userinfo.hpp"
#include "net/http/client.hpp"
#include "net/http/fd_limit.hpp"
#include "net/http/served_by_header.hpp"
#include "net/sinks/sinks.hpp"
#include "net/sockets/dns_resolver.hpp"
#include "net/tls/certificates.hpp"
#include "store/data_directory.hpp"
#include "store/etcd/fence.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <iostream>
#include <limits>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/timex.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd::node {

namespace {

// The largest estimated error of a synchronized clock. The kernel reports 16 s until the clock is
// synchronized.
constexpr std::int64_t clock_error_us_max = 1'000'000;

struct Check {
  std::string_view name;
  Findings (*run)(const Options&);
};

constexpr std::array<Check, 10> preflight_checks = {{
    {"addresses", check_addresses},
    {"ports", check_ports},
    {"certs", check_certificates},
    {"directory", check_directory},
    {"disk", check_disk},
    {"memory", check_memory},
    {"clock", [](const Options&) { return check_clock(); }},
    {"members", check_members},
    {"files", check_fd_limit},
    {"events", check_events},
}};

constexpr Duration vizor_timeout = std::chrono::seconds(2);

Finding check_events_file(const std::string& flag, const std::string& path) {
  namespace files = std::filesystem;
  std::error_code ignored;
  const bool exists = files::exists(path, ignored);
  const std::string parent = files::absolute(path, ignored).parent_path().string();
  errno = files::is_directory(path, ignored) ? EISDIR : 0;
  const bool can_write = errno == 0 && (exists ? access(path.c_str(), W_OK) == 0
                                               : access(parent.c_str(), W_OK | X_OK) == 0);
  if (!can_write) {
    return {Severity::error,
            fmt::format("cannot write events to {}: {}; choose another file with {}",
                        path,
                        std::generic_category().message(errno),
                        flag)};
  }
  return {Severity::ok, "events can be written to " + path};
}

// Failures are only warnings, because a node runs without vizor.
Finding check_vizor(const std::string& flag, const std::string& url) {
  const auto parsed = parse_endpoint(net::strip_userinfo(url));
  http::Client connection(parsed.value(), vizor_timeout, {}, cli::credentials_for_vizor(url));
  const auto response = connection.call({.method = "GET", .target = "/ingest"}, vizor_timeout);
  if (!response) {
    return {Severity::warning,
            fmt::format("{}: {}; this node will not appear in the web UI until vizor runs there",
                        flag,
                        response.error().message)};
  }
  if (response->status == 401 || response->status == 403) {
    return {Severity::warning, flag + ": " + std::string(sinks::vizor_token_required_message)};
  }
  return {Severity::ok, net::strip_userinfo(url) + " is reachable"};
}

constexpr std::array<std::string_view, 3> severity_names = {"ok", "warning", "error"};

void print_json(std::string_view check_name, const Finding& finding) {
  const boost::json::object line{
      {"grade", severity_names.at(static_cast<std::size_t>(finding.severity))},
      {"part", check_name},
      {"text", finding.message}};
  std::cout << net::to_json_text(line) << std::endl;
}

void print_text(std::string_view check_name, const Finding& finding) {
  constexpr std::size_t severity_width = 9;
  constexpr std::size_t check_width = 11;
  std::string line(severity_names.at(static_cast<std::size_t>(finding.severity)));
  line.resize(severity_width, ' ');
  line += check_name;
  line.resize(severity_width + check_width, ' ');
  // Flush, because the next check may take seconds.
  std::cout << line << finding.message << std::endl;
}

namespace files = std::filesystem;

constexpr std::size_t fsync_samples_max = 200;
constexpr Duration fsync_time_max = std::chrono::seconds(2);
constexpr std::size_t page_bytes = 4096;  // About what a small write appends to the log.
// The highest median fsync latency that does not cause a warning.
constexpr Duration good_fsync_latency = std::chrono::milliseconds(10);

std::error_code errno_code() { return {errno, std::generic_category()}; }

// Returns `path` as an absolute path if it exists, otherwise its nearest existing ancestor.
std::string nearest_existing_path(const std::string& path) {
  std::error_code ignored;
  files::path current = files::absolute(path, ignored);
  while (current.has_parent_path() && current != current.root_path() &&
         !files::exists(current, ignored)) {
    current = current.parent_path();
  }
  return current.string();
}

// Opens a file that is deleted when it is closed. Falls back to mkostemp() and unlink(), because
// some file systems do not support O_TMPFILE.
store::FileDescriptor open_temp_file(const std::string& directory) {
  store::FileDescriptor file(open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  if (!file && errno != EACCES) {
    std::string path = directory + "/graftd-check-XXXXXX";
    file = store::FileDescriptor(mkostemp(path.data(), O_CLOEXEC));
    if (file) {
      unlink(path.c_str());
    }
  }
  return file;
}

std::vector<std::string> upgrade_warnings(const std::string& cluster_version) {
  if (!cluster_version.starts_with("3.4.") && !cluster_version.starts_with("3.5.")) {
    return {};
  }
  return {fmt::format(
      "the data is from etcd {}, so for its clients the swap is also an upgrade to etcd 3.7: with "
      "authentication enabled, Status, alarm and lease calls need a login, and compaction needs "
      "the role root; the peer port serves no clients; try your clients and scripts on graftd "
      "first",
      cluster_version.substr(0, 3))};
}

// The files of a running etcd can change while they are read.
Findings check_etcd_directory(const Options& options, const std::string& database) {
  constexpr int attempts_max = 3;
  const EtcdDirectory directory(options, database);
  Findings findings;
  const auto add = [&](Severity severity, const std::vector<std::string>& messages) {
    for (const std::string& message : messages) {
      findings.push_back({severity, message});
    }
  };
  add(Severity::warning,
      {"after the move, a job that backs up by copying member/snap/db gets nothing useful; such a "
       "job must use `etcdctl snapshot save`"});
  std::set<std::string> errors;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    try {
      const EtcdDirectory::Contents contents = directory.read();
      add(Severity::ok, {options.data_directory + " has etcd's " + contents.description});
      add(Severity::error, contents.refusals);
      add(Severity::warning, contents.warnings);
      add(Severity::warning, upgrade_warnings(contents.cluster_version));
      if (contents.obstacle) {
        add(Severity::error,
            {"the conversion is refused if this member has the latest writes: " +
             *contents.obstacle});
      } else if (contents.refusals.empty()) {
        add(Severity::ok,
            {directory.is_in_use()
                 ? "the data fits the memory and the disk; that is an estimate, because etcd is "
                   "running and its last writes were not replayed"
                 : "the data fits the memory and the disk, and converts exactly"});
      }
      std::ranges::move(check_etcd_voters(options, contents.log), std::back_inserter(findings));
      return findings;
    } catch (const MalformedDatabaseError&) {
      if (!directory.is_in_use()) {
        throw;
      }
    } catch (const std::runtime_error& error) {
      // A race with the writes to etcd's log does not give the same error twice.
      if (!directory.is_in_use() || !errors.insert(error.what()).second) {
        throw;
      }
    }
  }
  std::error_code ignored;
  const std::uint64_t bytes = files::file_size(database, ignored);
  add(Severity::warning,
      {fmt::format(
          "etcd's files could not be read while it runs, so v2 keys, alarms and voters are "
          "unknown, and "
          "the data is estimated at {} from the size of its database; check again when etcd is "
          "less busy",
          format_bytes(bytes))});
  // The memory is a guess that suits Kubernetes' objects.
  add(Severity::warning,
      find_size_problems(options, {.total = bytes, .memory = bytes / 10, .encoded = bytes}));
  return findings;
}

// Examines the data directory as a node would. Returns nothing unless it has etcd's data or a
// problem.
Findings check_contents(const Options& options) {
  try {
    reject_part_of_directory(options.data_directory);
    std::optional<store::DataDirectory> directory;
    if (std::error_code ignored; files::exists(options.member_directory(), ignored)) {
      directory.emplace(options.member_directory()).check_format();
    }
    const std::string database =
        find_etcd_database(options, directory ? read_record(*directory) : formation::Record{});
    if (!database.empty()) {
      return check_etcd_directory(options, database);
    }
    if (directory) {
      cli::raise_open_file_limit();
      check_store(options, *directory);
    }
    return {};
  } catch (const store::StoreTooLargeError& error) {
    return {{Severity::error, describe_memory_shortage(options, error.memory_bytes)}};
  } catch (const std::runtime_error& error) {
    return {{Severity::error, error.what()}};
  }
}

bool has_running_etcd(const Options& options) {
  const std::string database = options.member_directory() + "/" + store::etcd::database_file;
  const store::FileDescriptor lock(open(database.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  return lock && flock(lock.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

Finding check_free_space(const std::string& directory, const Options& options) {
  const std::uint64_t reserve_bytes = options.replica.disk_reserve;
  const std::uint64_t free_bytes = cli::free_disk_bytes(directory);
  if (free_bytes == std::numeric_limits<std::uint64_t>::max()) {
    return {Severity::ok, "the file system does not report its free space"};
  }
  const std::string mebibytes = fmt::format("{} MiB", free_bytes >> 20);
  if (free_bytes < 2 * reserve_bytes) {
    return {free_bytes < reserve_bytes ? Severity::error : Severity::warning,
            fmt::format("the disk has only {} free, and this node rejects writes below {} MiB; "
                        "free some space, or lower {}",
                        mebibytes,
                        reserve_bytes >> 20,
                        options.name_of(Setting::disk_reserve))};
  }
  return {Severity::ok, mebibytes + " are free"};
}

constexpr Duration resolve_timeout = std::chrono::seconds(3);
constexpr Duration request_timeout = std::chrono::seconds(2);
// A larger clock offset causes a warning, because the web UI merges the events of several machines
// into one timeline.
constexpr Duration clock_skew_max = std::chrono::milliseconds(500);

// Returns the addresses in -join and -peers, except this node's own.
std::vector<HostPort> configured_endpoints(const Options& options) {
  std::vector<HostPort> others = options.join;
  std::vector<HostPort> peers = options.peers;
  try {
    if (!peers.empty()) {
      std::erase(peers, find_self_in_peers(options));
    }
  } catch (const StartupError&) {
    // check_members() reports that -peers does not list this node exactly once.
  }
  others.insert(others.end(), peers.begin(), peers.end());
  std::erase(others, options.http_advertised);
  return others;
}

bool has_remote_endpoint(const Options& options) {
  const std::vector<HostPort> others = configured_endpoints(options);
  return std::ranges::any_of(
      others, [](const HostPort& endpoint) { return !cli::is_loopback_host(endpoint.host); });
}

Finding check_advertised_address(const std::string& flag,
                                 const HostPort& advertised,
                                 const Options& options) {
  const std::string address = to_string(advertised);
  const auto found = net::resolve_host(advertised.host, advertised.port, resolve_timeout);
  if (!found) {
    return {Severity::error,
            fmt::format("{}: the advertised address {} cannot be resolved: {}; use an IP address, "
                        "or a name that all nodes can resolve",
                        flag,
                        address,
                        found.error().message)};
  }
  if (cli::is_loopback_host(advertised.host)) {
    return has_remote_endpoint(options)
               ? Finding{Severity::error,
                         fmt::format("{}: the advertised address {} is a loopback address; use one "
                                     "that the other machines can reach",
                                     flag,
                                     address)}
               : Finding{Severity::ok,
                         fmt::format("advertised address {} is reachable from this machine only",
                                     address)};
  }
  if (!cli::resolves_to_local_address(advertised)) {
    return {Severity::warning,
            fmt::format("{}: the advertised address {} does not belong to this machine; this works "
                        "only if connections are forwarded from it, as with NAT",
                        flag,
                        address)};
  }
  return {Severity::ok, "the advertised address is " + address};
}

const char* listen_error_advice(std::error_code error) {
  if (error == std::errc::address_in_use) {
    return "find the process with `ss -ltnp` and stop it, or choose another port";
  }
  if (error == std::errc::permission_denied) {
    return "ports below 1024 require privileges; choose another port";
  }
  return "use an address of this machine, or [::] for all interfaces";
}

// Succeeds if a server can listen at `address`.
std::expected<void, std::error_code> probe_bind(const addrinfo& address) {
  const store::FileDescriptor probe(socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!probe) {
    return std::unexpected(errno_code());
  }
  // Set SO_REUSEADDR as the server does; otherwise connections in TIME_WAIT would block the port.
  const int enabled = 1;
  setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof(enabled));
  if (bind(probe.get(), address.ai_addr, address.ai_addrlen) != 0) {
    return std::unexpected(errno_code());
  }
  return {};
}

Finding check_port(const std::string& flag, const HostPort& endpoint) {
  const std::string address = to_string(endpoint);
  const auto found =
      net::resolve_host(net::host_to_bind(endpoint.host), endpoint.port, resolve_timeout);
  if (!found) {
    return {Severity::error,
            fmt::format("{}: {} cannot be resolved: {}", flag, address, found.error().message)};
  }
  const addrinfo& first = **found;
  const auto bound = probe_bind(first);
  if (bound) {
    return {Severity::ok, address + " is free"};
  }
  const std::string advice = listen_error_advice(bound.error());
  return {Severity::error,
          fmt::format(
              "{}: cannot listen on {}: {}; {}", flag, address, bound.error().message(), advice)};
}

std::chrono::microseconds wall_clock() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
      std::chrono::system_clock::now().time_since_epoch());
}

// Returns how far the remote clock in `status` was ahead of the local clock at the midpoint of the
// request, or 0 if the remote time lies within the request. Returns nullopt if `status` has no
// time.
std::optional<Duration> estimate_clock_offset(const boost::json::object& status,
                                              Duration sent_at,
                                              Duration received_at) {
  const boost::json::value* time = status.if_contains("time_us");
  if (time == nullptr || !time->is_int64()) {
    return std::nullopt;
  }
  const Duration remote_time(time->get_int64());
  if (remote_time >= sent_at && remote_time <= received_at) {
    return Duration(0);
  }
  return remote_time - sent_at - (received_at - sent_at) / 2;
}

Finding check_member(const HostPort& endpoint) {
  http::Client connection = cli::make_node_client(endpoint, request_timeout);
  const Duration sent_at = wall_clock();
  const auto response = connection.call({.method = "GET", .target = "/v1/status"}, request_timeout);
  const Duration received_at = wall_clock();
  const std::string address = to_string(endpoint);
  if (response ? http::is_from_node(*response) && response->status >= 400
               : response.error().is_permanent) {
    return {Severity::error, cli::describe_failure(endpoint, response)};
  }
  if (!response) {
    return {Severity::warning,
            response.error().message + "; that member must be running when this node starts"};
  }
  boost::system::error_code error;
  const boost::json::value status = boost::json::parse(response->body, error);
  if (response->status != 200 || !http::is_from_node(*response) || error || !status.is_object()) {
    return {Severity::error,
            address + " is not a graftd node; use the client address (-haddr) of a member"};
  }
  const auto offset = estimate_clock_offset(status.get_object(), sent_at, received_at);
  if (offset && std::chrono::abs(*offset) > clock_skew_max) {
    return {Severity::warning,
            fmt::format("{} is reachable, but its clock is {}{} the local clock; synchronize both "
                        "with chrony or systemd-timesyncd",
                        address,
                        describe_duration(std::chrono::abs(*offset)),
                        offset->count() > 0 ? " ahead of" : " behind")};
  }
  return {Severity::ok,
          fmt::format("{} is reachable{}",
                      address,
                      offset ? ", and its clock differs by less than " +
                                   describe_duration(std::chrono::abs(*offset) +
                                                     std::chrono::milliseconds(1))
                             : "")};
}

// Returns the members that the node at `endpoint` reports, or an empty array if the request fails.
boost::json::array fetch_members_json(const HostPort& endpoint) {
  http::Client connection = cli::make_node_client(endpoint, request_timeout);
  const auto response =
      connection.call({.method = "GET", .target = "/v1/members"}, request_timeout);
  boost::system::error_code error;
  const boost::json::value body = boost::json::parse(response ? response->body : "", error);
  const auto* members =
      !error && body.is_object() ? body.get_object().if_contains("members") : nullptr;
  return members != nullptr && members->is_array() ? members->get_array() : boost::json::array();
}

std::string member_field(const boost::json::value& member, std::string_view name) {
  const auto* value = member.is_object() ? member.get_object().if_contains(name) : nullptr;
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : "";
}

// Returns a finding if `member` has the name or the peer address that this new node would use.
std::optional<Finding> check_member_conflict(const boost::json::value& member,
                                             const Options& options) {
  const std::string id = member_field(member, "id");
  const std::string address = member_field(member, "raft_address");
  const auto* reachable =
      member.is_object() ? member.get_object().if_contains("reachable") : nullptr;
  const bool is_running = reachable != nullptr && reachable->is_bool() && reachable->get_bool();
  if (id == options.id.text && is_running) {
    return Finding{Severity::error,
                   fmt::format("-id: member {} is already running at {}; choose another name, or "
                               "stop that member first if this node replaces it",
                               id,
                               address)};
  }
  if (id == options.id.text) {
    return Finding{Severity::ok,
                   fmt::format("this node will replace member {}, which is unreachable", id)};
  }
  if (address == to_string(options.raft_advertised)) {
    return Finding{Severity::error,
                   fmt::format("-raddr: {} is the address of member {}; choose another address, or "
                               "remove that member first",
                               address,
                               id)};
  }
  return std::nullopt;
}

// Compares this node with the member list of the first endpoint that returns one.
void check_member_conflicts(const Options& options, Findings& findings) {
  for (const HostPort& endpoint : configured_endpoints(options)) {
    const boost::json::array members = fetch_members_json(endpoint);
    for (const boost::json::value& member : members) {
      if (auto finding = check_member_conflict(member, options)) {
        findings.push_back(*std::move(finding));
      }
    }
    if (!members.empty()) {
      return;
    }
  }
}

}  // namespace

Findings check_clock() {
  timex info{};
  const int state = adjtimex(&info);
  if (state == -1) {
    return {{Severity::warning, "the kernel does not report whether the clock is synchronized"}};
  }
  if (state == TIME_ERROR || (info.status & STA_UNSYNC) != 0 ||
      info.maxerror > clock_error_us_max) {
    return {{Severity::warning,
             "the clock is not synchronized; timestamps may be wrong (data is unaffected). Install "
             "chrony or systemd-timesyncd"}};
  }
  return {{Severity::ok, "the clock is synchronized"}};
}

namespace {

Finding check_expiry(const std::string& path, const tls::Validity& validity) {
  const std::time_t expiry = validity.not_after;
  const std::time_t now = std::time(nullptr);
  const std::string warning = tls::expiry_warning(validity, now);
  if (warning.empty()) {
    return {Severity::ok, fmt::format("{} is valid until {}", path, tls::format_day(expiry))};
  }
  return {expiry <= now ? Severity::error : Severity::warning,
          fmt::format("{} {}; replace the file", path, warning)};
}

Findings check_separate_tls_files(const Options& options) {
  Findings findings;
  for (const tls::Files* port : {&options.client_tls, &options.peer_tls}) {
    if (port->certificate.empty()) {
      continue;
    }
    try {
      const auto loaded = std::make_shared<tls::Certificates>(tls::CertificatesOptions{
          .files = *port, .is_server = true, .protocol = options.tls_protocol});
      const std::string second =
          port->client_certificate.empty() ? "" : " or " + port->client_certificate;
      findings.push_back(check_expiry(port->certificate + second,
                                      loaded->own_validity().value_or(tls::Validity{})));
      if (!port->ca.empty()) {
        findings.push_back(check_expiry(port->ca, loaded->ca_validity().value_or(tls::Validity{})));
      }
      if (port == &options.client_tls) {
        cli::set_process_credentials({loaded});
      }
    } catch (const std::runtime_error& error) {
      findings.push_back({Severity::error, error.what()});
    }
  }
  return findings;
}

}  // namespace

Findings check_certificates(const Options& options) {
  if (options.certs_directory.empty()) {
    return check_separate_tls_files(options);
  }
  try {
    cli::set_process_credentials({std::make_shared<tls::Certificates>(
        tls::CertificatesOptions{.directory = options.certs_directory,
                                 .member_id = options.id.text,
                                 .allows_plaintext = options.insecure,
                                 .protocol = options.tls_protocol})});
  } catch (const std::runtime_error& error) {
    return {{Severity::error, error.what()}};
  }
  const tls::CertificateInfo certificate =
      cli::process_credentials().certificates->own_certificate().value_or(tls::CertificateInfo{});
  const std::string warning = tls::expiry_warning(certificate.validity, std::time(nullptr));
  Findings findings = {
      warning.empty()
          ? Finding{Severity::ok,
                    fmt::format("tls.crt is valid for {} until {}",
                                certificate.subject.name,
                                tls::format_day(certificate.validity.not_after))}
          : Finding{Severity::warning,
                    fmt::format("tls.crt {}; renew it with `graftd cert renew`", warning)}};
  const files::path key = files::path(options.certs_directory) / "tls.key";
  if (std::error_code ec;
      (files::status(key, ec).permissions() & files::perms::others_read) != files::perms::none &&
      !ec) {
    findings.push_back({Severity::warning,
                        fmt::format("tls.key is readable by all users, and gives full access to "
                                    "the cluster; run `chmod o-r {}`",
                                    key.string())});
  }
  const std::string& host = options.http_advertised.host;
  const std::string wildcard = "*" + host.substr(std::min(host.find('.'), host.size()));
  if (std::ranges::none_of(certificate.subject.hosts,
                           [&](const auto& name) { return name == host || name == wildcard; })) {
    findings.push_back({Severity::warning,
                        fmt::format("tls.crt is not valid for {}, so clients that connect to that "
                                    "address will reject it; create a certificate for {}={}",
                                    host,
                                    certificate.subject.name,
                                    host)});
  }
  return findings;
}

Findings check_fd_limit(const Options& options) {
  Options raised = options;
  raised.open_files_max = cli::raise_open_file_limit();
  const net::ClientBudgetOptions budget = make_budget_options(raised);
  if (budget.limits.connections < net::ClientBudgetOptions().limits.connections) {
    return {{Severity::warning, http::fd_limit_warning(budget, raised.open_files_max)}};
  }
  return {{Severity::ok, fmt::format("the open file limit is {}", raised.open_files_max)}};
}

Findings check_memory(const Options& options) { return {{Severity::ok, describe_quota(options)}}; }

Findings check_events(const Options& options) {
  Findings findings;
  if (!options.events_file.empty() && options.events_file != "-") {
    findings.push_back(check_events_file(options.name_of(Setting::events), options.events_file));
  }
  if (!options.vizor_url.empty()) {
    findings.push_back(check_vizor(options.name_of(Setting::vizor), options.vizor_url));
  }
  return findings;
}

bool print_findings(std::string_view check_name, const Findings& findings, bool as_json) {
  for (const Finding& finding : findings) {
    (as_json ? print_json : print_text)(check_name, finding);
  }
  return !std::ranges::contains(findings, Severity::error, &Finding::severity);
}

int run_preflight_checks(const Options& options, Findings flag_findings) {
  for (const std::string& warning : options.warnings) {
    flag_findings.push_back({Severity::warning, warning});
  }
  bool passed = print_findings("flags", flag_findings, options.json);
  for (const Check& check : preflight_checks) {
    passed = print_findings(check.name, check.run(options), options.json) && passed;
  }
  return passed ? 0 : 1;
}

std::optional<std::string> unrelated_files_warning(const std::string& directory) {
  constexpr std::size_t listed_max = 3;
  constexpr std::size_t counted_max = 1000;  // Counting more would take too long.
  std::error_code error;
  if (!files::is_empty(store::member_directory(directory), error) && !error) {
    return std::nullopt;
  }
  error.clear();
  std::vector<std::string> names;
  for (files::directory_iterator entry(directory, error), end;
       !error && entry != end && names.size() < counted_max;
       entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    // A file system creates "lost+found", and a node that failed to start leaves "member".
    if (name != "lost+found" && name != "member") {
      names.push_back(name);
    }
  }
  if (names.empty()) {
    return std::nullopt;
  }
  std::ranges::sort(names);
  const std::size_t listed = std::min(names.size(), listed_max);
  std::string text = fmt::format("{} has no node data yet, but contains other files: {}",
                                 directory,
                                 fmt::join(std::span(names).first(listed), ", "));
  if (names.size() > listed) {
    text += fmt::format(
        " and {}{} more", names.size() == counted_max ? "at least " : "", names.size() - listed);
  }
  return text + "; is it the right directory? The node will not modify them";
}

Findings check_directory(const Options& options) {
  const std::string& path = options.data_directory;
  const std::string existing = nearest_existing_path(path);
  std::error_code ignored;
  const bool exists = files::exists(path, ignored);
  if (store::etcd::is_fence(path)) {
    return check_contents(options);
  }
  if (!files::is_directory(existing, ignored)) {
    return {{Severity::error, existing + " is not a directory; choose another path"}};
  }
  if (access(existing.c_str(), R_OK | W_OK | X_OK) != 0) {
    if (errno == EROFS) {
      return {{Severity::error, existing + " is on a read-only file system; mount it writable"}};
    }
    return {{Severity::error,
             fmt::format("user {} cannot {}: {}; run the check as the user that will run the node, "
                         "or change the owner",
                         geteuid(),
                         exists ? "use " + path : fmt::format("create {} in {}", path, existing),
                         std::generic_category().message(errno))}};
  }
  if (Findings findings = check_contents(options); !findings.empty()) {
    return findings;
  }
  if (const std::optional<std::string> unrelated_files = unrelated_files_warning(path)) {
    return {{Severity::warning, *unrelated_files}, check_free_space(existing, options)};
  }
  const char* state = " can be used";
  if (!exists) {
    state = " will be created";
  } else if (has_store_files(options.member_directory())) {
    state = " contains a node's data";
  }
  return {{Severity::ok, path + state}, check_free_space(existing, options)};
}

std::expected<std::vector<Duration>, std::error_code> measure_fsync_latencies(
    const std::string& directory, std::size_t count_max, Duration time_max) {
  using Clock = std::chrono::steady_clock;
  const store::FileDescriptor file = open_temp_file(directory);
  if (!file) {
    return std::unexpected(errno_code());
  }
  const std::array<char, page_bytes> page{};
  std::vector<Duration> latencies;
  const Clock::time_point deadline = Clock::now() + time_max;
  while (latencies.size() < count_max && (latencies.empty() || Clock::now() < deadline)) {
    const Clock::time_point started_at = Clock::now();
    if (write(file.get(), page.data(), page.size()) != ssize_t{page_bytes} ||
        fdatasync(file.get()) != 0) {
      return std::unexpected(errno_code());
    }
    latencies.push_back(std::chrono::duration_cast<Duration>(Clock::now() - started_at));
  }
  return latencies;
}

Finding evaluate_fsync_latencies(std::vector<Duration> latencies, Duration election_timeout) {
  std::ranges::sort(latencies);
  const Duration median = latencies[latencies.size() / 2];
  const Duration slowest = latencies.back();
  const std::string summary = fmt::format("fsync latency over {} writes: p50 {}, max {}",
                                          latencies.size(),
                                          describe_duration(median),
                                          describe_duration(slowest));
  if (median > election_timeout / 2) {
    return {Severity::error,
            summary +
                "; too slow for a leader: use a faster disk, or raise -election-timeout to ten "
                "times this latency"};
  }
  if (median > good_fsync_latency || slowest > election_timeout / 2) {
    return {Severity::warning,
            summary + "; every write waits for an fsync, so a dedicated local SSD is recommended"};
  }
  return {Severity::ok, summary};
}

Findings check_disk(const Options& options) {
  const std::string directory = nearest_existing_path(options.data_directory);
  auto latencies = measure_fsync_latencies(directory, fsync_samples_max, fsync_time_max);
  if (!latencies) {
    return {{Severity::error,
             fmt::format("cannot write to {}: {}", directory, latencies.error().message())}};
  }
  return {evaluate_fsync_latencies(*std::move(latencies), options.replica.election_timeout)};
}

Findings check_addresses(const Options& options) {
  Findings findings = {
      check_advertised_address(options.name_of(Setting::raddr), options.raft_advertised, options)};
  if (options.http_advertised.host != options.raft_advertised.host) {
    findings.push_back(check_advertised_address(
        options.name_of(Setting::haddr), options.http_advertised, options));
  }
  return findings;
}

Findings check_ports(const Options& options) {
  if (has_running_etcd(options)) {
    return {{Severity::ok, "not checked, because etcd is running"}};
  }
  Findings findings;
  for (const auto& addresses : {options.http_listen, options.raft_listen, options.metrics_listen}) {
    for (const net::ListenAddress& listen : addresses) {
      if (listen.path.empty()) {
        findings.push_back(check_port(listen.flag, listen.address));
      }
    }
  }
  return findings;
}

Findings check_members(const Options& options) {
  Findings findings;
  if (!options.peers.empty()) {
    try {
      find_self_in_peers(options);
    } catch (const StartupError& error) {
      const bool is_member = has_store_files(options.member_directory());
      findings.push_back({is_member ? Severity::warning : Severity::error, error.what()});
    }
  }
  bool any_reachable = false;
  for (const HostPort& endpoint : configured_endpoints(options)) {
    findings.push_back(check_member(endpoint));
    any_reachable = any_reachable || findings.back().severity == Severity::ok;
  }
  if (!options.join.empty() && !any_reachable) {
    findings.push_back(
        {Severity::error, "no -join address passed the check, so this node may be unable to join"});
  }
  if (any_reachable && !has_store_files(options.member_directory())) {
    check_member_conflicts(options, findings);
  }
  return findings;
}

}  // namespace graftd::node
