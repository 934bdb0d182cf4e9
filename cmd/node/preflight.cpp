#include "cmd/node/preflight.hpp"

#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/node/bootstrap.hpp"
#include "cmd/node/disk_threads.hpp"
#include "cmd/node/http.hpp"
#include "cmd/node/open_store.hpp"
#include "cmd/nodelog/messages.hpp"
#include "core/host_port.hpp"
#include "core/json_writer.hpp"
#include "net/dns_resolver.hpp"
#include "net/http/client.hpp"
#include "net/http/fd_limit.hpp"
#include "net/http/served_by_header.hpp"
#include "net/sinks/sinks.hpp"
#include "net/tls/certificates.hpp"
#include "net/url_userinfo.hpp"
#include "store/data_directory.hpp"

#include <boost/json.hpp>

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
#include <string_view>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/timex.h>
#include <system_error>
#include <unistd.h>
#include <utility>
#include <variant>

namespace graftd {

namespace {

// Until it is known to be kept right, the kernel assumes an error of 16 s.
constexpr std::int64_t clock_error_us_max = 1'000'000;

struct Part {
  std::string_view name;
  Findings (*look)(const NodeOptions&);
};

constexpr std::array<Part, 9> parts = {{
    {"addresses", check_addresses},
    {"ports", check_ports},
    {"certs", check_certificates},
    {"directory", check_directory},
    {"disk", check_disk},
    {"clock", [](const NodeOptions&) { return check_clock(); }},
    {"members", check_members},
    {"files", check_files},
    {"events", check_events},
}};

constexpr Duration vizor_answer_max = std::chrono::seconds(2);

Finding judge_file(const std::string& path) {
  namespace files = std::filesystem;
  std::error_code ignored;
  const bool is_there = files::exists(path, ignored);
  const std::string folder = files::absolute(path, ignored).parent_path().string();
  errno = files::is_directory(path, ignored) ? EISDIR : 0;
  const bool can_write = errno == 0 && (is_there ? access(path.c_str(), W_OK) == 0
                                                 : access(folder.c_str(), W_OK | X_OK) == 0);
  if (!can_write) {
    return {Grade::error,
            "cannot write events to " + path + ": " + std::generic_category().message(errno) +
                "; choose another file with -events"};
  }
  return {Grade::ok, "events can be written to " + path};
}

// A node does without it.
Finding judge_vizor(const std::string& url) {
  const auto read = read_endpoint(without_login(url));
  HttpConnection connection(
      std::get<HostPort>(read), vizor_answer_max, {}, credentials_for_vizor(url));
  const auto answer = connection.call({.method = "GET", .target = "/ingest"}, vizor_answer_max);
  if (!answer) {
    return {Grade::warning,
            "-vizor: " + answer.error().message +
                "; this node will not appear in the web UI until vizor runs there"};
  }
  if (answer->status == 401 || answer->status == 403) {
    return {Grade::warning, "-vizor: " + std::string(vizor_wants_token)};
  }
  return {Grade::ok, without_login(url) + " is reachable"};
}

constexpr std::array<std::string_view, 3> grades = {"ok", "warning", "error"};

void print_json(std::string_view part, const Finding& finding) {
  std::string line = "{\"grade\":\"";
  line += grades.at(static_cast<std::size_t>(finding.grade));
  line += "\",\"part\":\"" + std::string(part) + "\",\"text\":";
  append_json_string(line, finding.sentence);
  std::cout << line << "}" << std::endl;
}

void print(std::string_view part, const Finding& finding) {
  constexpr std::size_t grade_width = 9;
  constexpr std::size_t part_width = 11;
  std::string line(grades.at(static_cast<std::size_t>(finding.grade)));
  line.resize(grade_width, ' ');
  line += part;
  line.resize(grade_width + part_width, ' ');
  std::cout << line << finding.sentence << std::endl;  // the next part may take seconds
}



namespace files = std::filesystem;

constexpr std::size_t syncs_max = 200;
constexpr Duration syncs_time_max = std::chrono::seconds(2);
constexpr std::size_t page_bytes = 4096;  // about what a small write adds to the log
// Half of the syncs of a disk that is good for this take less.
constexpr Duration good_sync = std::chrono::milliseconds(10);

// The directory, or the one above it in which it would be made.
std::string nearest_existing(const std::string& path) {
  std::error_code ignored;
  files::path at = files::absolute(path, ignored);
  while (at.has_parent_path() && at != at.root_path() && !files::exists(at, ignored)) {
    at = at.parent_path();
  }
  return at.string();
}

// Of a file that is gone with its descriptor. Some file systems know none without a name.
OpenFile open_nameless(const std::string& directory) {
  OpenFile file(open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  if (!file && errno != EACCES) {
    std::string path = directory + "/graftd-check-XXXXXX";
    file = OpenFile(mkostemp(path.data(), O_CLOEXEC));
    if (file) {
      unlink(path.c_str());
    }
  }
  return file;
}

std::string milliseconds_with_tenths(Duration duration) {
  const auto tenths = duration.count() / 100;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " ms";
}

bool is_in_use(const std::string& directory) {
  const OpenFile lock(open((directory + "/lock").c_str(), O_RDONLY | O_CLOEXEC));
  return lock && flock(lock.descriptor(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

// Opens a directory that is there as the node will, and leaves it as it was. Empty: it can start.
std::string refusal_of(const NodeOptions& options) {
  const files::path path = options.data_directory;
  std::error_code ignored;
  const bool had_lock = files::exists(path / "lock", ignored);
  const files::perms rights = files::status(path, ignored).permissions();
  std::string refusal;
  try {
    DataDirectory directory(path);
    check_store(options, directory);
  } catch (const std::runtime_error& error) {
    refusal = error.what();
  }
  if (!had_lock) {
    files::remove(path / "lock", ignored);
  }
  files::permissions(path, rights, ignored);
  return refusal;
}

Finding judge_space(const std::string& directory, std::uint64_t reserve_bytes) {
  const std::uint64_t left = free_bytes_of(directory);
  if (left == std::numeric_limits<std::uint64_t>::max()) {
    return {Grade::ok, "the file system does not report its free space"};
  }
  const std::string mebibytes = std::to_string(left >> 20) + " MiB";
  if (left < 2 * reserve_bytes) {
    return {left < reserve_bytes ? Grade::error : Grade::warning,
            "the disk has only " + mebibytes + " free, and this node rejects writes below " +
                std::to_string(reserve_bytes >> 20) +
                " MiB; free some space, or lower -disk-reserve"};
  }
  return {Grade::ok, mebibytes + " are free"};
}



constexpr Duration look_up_time_max = std::chrono::seconds(3);
constexpr Duration answer_time_max = std::chrono::seconds(2);
// What a badly kept clock is off by; the page puts events of several machines in one order.
constexpr Duration clock_difference_max = std::chrono::milliseconds(500);

// -join and -peers, without this node itself.
std::vector<HostPort> others_named(const NodeOptions& options) {
  std::vector<HostPort> others = options.join;
  others.insert(others.end(), options.peers.begin(), options.peers.end());
  std::erase(others, options.http_advertised);
  return others;
}

bool names_another_machine(const NodeOptions& options) {
  const std::vector<HostPort> others = others_named(options);
  return std::ranges::any_of(others,
                             [](const HostPort& one) { return !is_this_machine(one.host); });
}

Finding judge_address(const std::string& flag, const HostPort& told, const NodeOptions& options) {
  const std::string address = to_string(told);
  const auto found = look_up(told.host, told.port, look_up_time_max);
  if (!found) {
    return {Grade::error,
            flag + ": the advertised address " + address +
                " cannot be resolved: " + found.error().message +
                "; use an IP address, or a name that all nodes can resolve"};
  }
  if (is_this_machine(told.host)) {
    return names_another_machine(options)
               ? Finding{Grade::error,
                         flag + ": the advertised address " + address +
                             " is a loopback address; use one that the other machines can reach"}
               : Finding{Grade::ok,
                         "advertised address " + address + " is reachable from this machine only"};
  }
  if (!leads_here(told)) {
    return {Grade::warning,
            flag + ": the advertised address " + address +
                " does not belong to this machine; this works only if connections are forwarded "
                "from it, as with NAT"};
  }
  return {Grade::ok, "the advertised address is " + address};
}

Finding judge_port(const std::string& flag, const HostPort& place) {
  const std::string address = to_string(place);
  const auto found = look_up(place.host, place.port, look_up_time_max);
  if (!found) {
    return {Grade::error, flag + ": " + address + " cannot be resolved: " + found.error().message};
  }
  const addrinfo& first = **found;
  const int descriptor = socket(first.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;  // as a server has it, or connections that ended lately would be in the way
  setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  const int error = bind(descriptor, first.ai_addr, first.ai_addrlen) == 0 ? 0 : errno;
  close(descriptor);
  if (error == 0) {
    return {Grade::ok, address + " is free"};
  }
  const std::string advice =
      error == EADDRINUSE ? "find the process with `ss -ltnp` and stop it, or choose another port"
      : error == EACCES   ? "ports below 1024 require privileges; choose another port"
                          : "use an address of this machine, or 0.0.0.0 for all interfaces";
  return {Grade::error,
          flag + ": cannot listen on " + address + ": " + std::generic_category().message(error) +
              "; " + advice};
}

std::chrono::microseconds wall_clock() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
      std::chrono::system_clock::now().time_since_epoch());
}

// How far its clock was ahead of ours in the middle of the call.
std::optional<Duration> clock_ahead(const boost::json::object& status,
                                    Duration asked,
                                    Duration answered) {
  const boost::json::value* time = status.if_contains("time_us");
  if (time == nullptr || !time->is_int64()) {
    return std::nullopt;
  }
  const Duration there(time->get_int64());
  if (there >= asked && there <= answered) {
    return Duration(0);
  }
  return there - asked - (answered - asked) / 2;
}

Finding judge_member(const HostPort& endpoint) {
  HttpConnection connection = connection_to_node(endpoint, answer_time_max);
  const Duration asked = wall_clock();
  const auto answer = connection.call({.method = "GET", .target = "/v1/status"}, answer_time_max);
  const Duration answered = wall_clock();
  const std::string who = to_string(endpoint);
  if (answer ? is_of_node(*answer) && answer->status >= 400 : answer.error().lasts) {
    return {Grade::error, saying_of(endpoint, answer)};
  }
  if (!answer) {
    return {Grade::warning,
            answer.error().message + "; that member must be running when this node starts"};
  }
  boost::system::error_code error;
  const boost::json::value status = boost::json::parse(answer->body, error);
  if (answer->status != 200 || !is_of_node(*answer) || error || !status.is_object()) {
    return {Grade::error,
            who + " is not a graftd node; use the client address (-haddr) of a member"};
  }
  const auto ahead = clock_ahead(status.get_object(), asked, answered);
  if (ahead && std::chrono::abs(*ahead) > clock_difference_max) {
    return {Grade::warning,
            who + " is reachable, but its clock is " + short_text(std::chrono::abs(*ahead)) +
                (ahead->count() > 0 ? " ahead of" : " behind") +
                " the local clock; synchronize both with chrony or systemd-timesyncd"};
  }
  return {Grade::ok,
          who + " is reachable" +
              (ahead ? ", and its clock differs by less than " +
                           short_text(std::chrono::abs(*ahead) + std::chrono::milliseconds(1))
                     : "")};
}

// What that node knows; empty when it tells nothing.
boost::json::array members_told_by(const HostPort& endpoint) {
  HttpConnection connection = connection_to_node(endpoint, answer_time_max);
  const auto answer = connection.call({.method = "GET", .target = "/v1/members"}, answer_time_max);
  boost::system::error_code error;
  const boost::json::value body = boost::json::parse(answer ? answer->body : "", error);
  const auto* members =
      !error && body.is_object() ? body.get_object().if_contains("members") : nullptr;
  return members != nullptr && members->is_array() ? members->get_array() : boost::json::array();
}

std::string text_at(const boost::json::value& member, std::string_view name) {
  const auto* value = member.is_object() ? member.get_object().if_contains(name) : nullptr;
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : "";
}

// Of a node that is new there: a name and an address have one member each.
std::optional<Finding> judge_place(const boost::json::value& member, const NodeOptions& options) {
  const std::string id = text_at(member, "id");
  const std::string address = text_at(member, "raft_address");
  const auto* reachable =
      member.is_object() ? member.get_object().if_contains("reachable") : nullptr;
  const bool runs = reachable != nullptr && reachable->is_bool() && reachable->get_bool();
  if (id == options.id.text && runs) {
    return Finding{Grade::error,
                   "-id: member " + id + " is already running at " + address +
                       "; choose another name, or stop that member first if this node replaces it"};
  }
  if (id == options.id.text) {
    return Finding{Grade::ok, "this node will replace member " + id + ", which is unreachable"};
  }
  if (address == to_string(options.raft_advertised)) {
    return Finding{Grade::error,
                   "-raddr: " + address + " is the address of member " + id +
                       "; choose another address, or remove that member first"};
  }
  return std::nullopt;
}

// The first that tells of its cluster tells for all.
void judge_places(const NodeOptions& options, Findings& findings) {
  for (const HostPort& endpoint : others_named(options)) {
    const boost::json::array members = members_told_by(endpoint);
    for (const boost::json::value& member : members) {
      if (auto finding = judge_place(member, options)) {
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
  timex facts{};
  const int state = adjtimex(&facts);
  if (state == -1) {
    return {{Grade::warning, "the kernel does not report whether the clock is synchronized"}};
  }
  if (state == TIME_ERROR || (facts.status & STA_UNSYNC) != 0 ||
      facts.maxerror > clock_error_us_max) {
    return {{Grade::warning,
             "the clock is not synchronized; timestamps may be wrong (data is unaffected). Install "
             "chrony or systemd-timesyncd"}};
  }
  return {{Grade::ok, "the clock is synchronized"}};
}

Findings check_certificates(const NodeOptions& options) {
  if (options.certs.empty()) {
    return {};
  }
  try {
    use_credentials({std::make_shared<Certificates>(CertificatesOptions{
        .folder = options.certs, .member = options.id.text, .tolerates_plain = options.insecure})});
  } catch (const std::runtime_error& flaw) {
    return {{Grade::error, flaw.what()}};
  }
  const CertificateFacts own = own_credentials().certificates->own().value_or(CertificateFacts{});
  const std::string end = near_end(own.end, std::time(nullptr));
  Findings findings = {
      end.empty()
          ? Finding{Grade::ok,
                    "tls.crt is valid for " + own.holder.name + " until " + day_of(own.end)}
          : Finding{Grade::warning, "tls.crt " + end + "; renew it with `graftd cert renew`"}};
  const std::string& host = options.http_advertised.host;
  const std::string wildcard = "*" + host.substr(std::min(host.find('.'), host.size()));
  if (std::ranges::none_of(own.holder.hosts,
                           [&](const auto& it) { return it == host || it == wildcard; })) {
    findings.push_back(
        {Grade::warning,
         "tls.crt is not valid for " + host +
             ", so clients that connect to that address will reject it; create a certificate for " +
             own.holder.name + "=" + host});
  }
  return findings;
}

Findings check_files(const NodeOptions& options) {
  NodeOptions with_files = options;
  with_files.files_max = raise_open_files();
  const HttpServerOptions http = http_options_of(with_files);
  if (http.connections_max < HttpServerOptions().connections_max) {
    return {{Grade::warning, few_connections_sentence(http, with_files.files_max)}};
  }
  return {{Grade::ok, "the open file limit is " + std::to_string(with_files.files_max)}};
}

Findings check_events(const NodeOptions& options) {
  Findings findings;
  if (!options.events_file.empty() && options.events_file != "-") {
    findings.push_back(judge_file(options.events_file));
  }
  if (!options.vizor_url.empty()) {
    findings.push_back(judge_vizor(options.vizor_url));
  }
  return findings;
}

int check_node(const NodeOptions& options) {
  const auto tell = options.json ? print_json : print;
  bool works = true;
  for (const std::string& warning : options.warnings) {
    tell("flags", {Grade::warning, warning});
  }
  for (const Part& part : parts) {
    for (const Finding& finding : part.look(options)) {
      tell(part.name, finding);
      works = works && finding.grade != Grade::error;
    }
  }
  return works ? 0 : 1;
}


std::string foreign_files_sentence(const std::string& directory) {
  constexpr std::size_t named_max = 3;
  constexpr std::size_t counted_max = 1000;  // of more, nobody wants to wait for the number
  std::error_code failure;
  for (const char* own : {"identity", "raft.db"}) {
    if (files::exists(files::path(directory) / own, failure)) {
      return "";
    }
  }
  failure.clear();
  std::vector<std::string> names;
  for (files::directory_iterator one(directory, failure), end;
       !failure && one != end && names.size() < counted_max;
       one.increment(failure)) {
    const std::string name = one->path().filename().string();
    // A file system has the first, and a node that never became one leaves the second.
    if (name != "lost+found" && name != "lock") {
      names.push_back(name);
    }
  }
  if (names.empty()) {
    return "";
  }
  std::ranges::sort(names);
  const std::size_t named = std::min(names.size(), named_max);
  std::string text = directory + " has no node data yet, but contains other files: ";
  for (std::size_t i = 0; i < named; ++i) {
    text += (i == 0 ? "" : ", ") + names[i];
  }
  if (names.size() > named) {
    text += " and " + std::string(names.size() == counted_max ? "at least " : "") +
            std::to_string(names.size() - named) + " more";
  }
  return text + "; is it the right directory? The node will not modify them";
}

Findings check_directory(const NodeOptions& options) {
  const std::string& path = options.data_directory;
  const std::string existing = nearest_existing(path);
  std::error_code ignored;
  const bool is_there = files::exists(path, ignored);
  if (!files::is_directory(existing, ignored)) {
    return {{Grade::error, existing + " is not a directory; choose another path"}};
  }
  if (access(existing.c_str(), R_OK | W_OK | X_OK) != 0) {
    return {{Grade::error,
             "user " + std::to_string(geteuid()) + " cannot " +
                 (is_there ? "use " + path : "create " + path + " in " + existing) + ": " +
                 std::generic_category().message(errno) +
                 "; run the check as the user that will run the node, or change the owner"}};
  }
  if (is_there && is_in_use(path)) {
    return {{Grade::error, "another process is using " + path + "; is this node already running?"}};
  }
  if (const std::string refusal = is_there ? refusal_of(options) : ""; !refusal.empty()) {
    return {{Grade::error, refusal}};
  }
  if (const std::string foreign = foreign_files_sentence(path); !foreign.empty()) {
    return {{Grade::warning, foreign}, judge_space(existing, options.core.disk_reserve)};
  }
  const char* state = !is_there                                    ? " will be created"
                      : files::exists(path + "/identity", ignored) ? " contains a node's data"
                                                                   : " can be used";
  return {{Grade::ok, path + state}, judge_space(existing, options.core.disk_reserve)};
}

std::optional<std::vector<Duration>> measure_syncs(const std::string& directory,
                                                   std::size_t count_max,
                                                   Duration time_max) {
  using Clock = std::chrono::steady_clock;
  const OpenFile file = open_nameless(directory);
  if (!file) {
    return std::nullopt;
  }
  const std::array<char, page_bytes> page{};
  std::vector<Duration> took;
  const Clock::time_point end = Clock::now() + time_max;
  while (took.size() < count_max && (took.empty() || Clock::now() < end)) {
    const Clock::time_point begin = Clock::now();
    if (write(file.descriptor(), page.data(), page.size()) != ssize_t{page_bytes} ||
        fdatasync(file.descriptor()) != 0) {
      return std::nullopt;
    }
    took.push_back(std::chrono::duration_cast<Duration>(Clock::now() - begin));
  }
  return took;
}

Finding judge_syncs(std::vector<Duration> syncs, Duration election_timeout) {
  std::ranges::sort(syncs);
  const Duration half = syncs[syncs.size() / 2];
  const Duration slowest = syncs.back();
  const std::string measure = "fsync latency over " + std::to_string(syncs.size()) +
                              " writes: p50 " + milliseconds_with_tenths(half) + ", max " +
                              milliseconds_with_tenths(slowest);
  if (half > election_timeout / 2) {
    return {Grade::error,
            measure +
                "; too slow for a leader: use a faster disk, or raise -election-timeout to ten "
                "times this latency"};
  }
  if (half > good_sync || slowest > election_timeout / 2) {
    return {Grade::warning,
            measure + "; every write waits for an fsync, so a dedicated local SSD is recommended"};
  }
  return {Grade::ok, measure};
}

Findings check_disk(const NodeOptions& options) {
  const std::string directory = nearest_existing(options.data_directory);
  std::optional<std::vector<Duration>> syncs = measure_syncs(directory, syncs_max, syncs_time_max);
  if (!syncs) {
    return {{Grade::error,
             "cannot write to " + directory + ": " + std::generic_category().message(errno)}};
  }
  return {judge_syncs(*std::move(syncs), options.core.election_timeout)};
}


Findings check_addresses(const NodeOptions& options) {
  Findings findings = {judge_address("-raddr", options.raft_advertised, options)};
  if (options.http_advertised.host != options.raft_advertised.host) {
    findings.push_back(judge_address("-haddr", options.http_advertised, options));
  }
  return findings;
}

Findings check_ports(const NodeOptions& options) {
  return {judge_port("-haddr", options.http_listen), judge_port("-raddr", options.raft_listen)};
}

Findings check_members(const NodeOptions& options) {
  Findings findings;
  if (!options.peers.empty()) {
    try {
      other_peers(options);
    } catch (const CannotRun& failure) {
      findings.push_back({Grade::error, failure.what()});
    }
  }
  bool is_reached = false;
  for (const HostPort& endpoint : others_named(options)) {
    findings.push_back(judge_member(endpoint));
    is_reached = is_reached || findings.back().grade == Grade::ok;
  }
  if (!options.join.empty() && !is_reached) {
    findings.push_back(
        {Grade::error, "no -join address passed the check, so this node may be unable to join"});
  }
  std::error_code ignored;
  const bool is_member = std::filesystem::exists(options.data_directory + "/identity", ignored);
  if (is_reached && !is_member) {
    judge_places(options, findings);
  }
  return findings;
}

}  // namespace graftd
