#include "cmd/node/preflight.hpp"

#include "cmd/cli/credentials.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/node/http.hpp"
#include "core/host_port.hpp"
#include "core/json_writer.hpp"
#include "net/http/client.hpp"
#include "net/http/fd_limit.hpp"
#include "net/sinks/sinks.hpp"
#include "net/tls/certificates.hpp"
#include "net/url_userinfo.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <string_view>
#include <sys/timex.h>
#include <system_error>
#include <unistd.h>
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

}  // namespace graftd
