#include "cmd/chaos/event.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "core/event/json_line.hpp"
#include "core/time_format.hpp"
#include "net/url_userinfo.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <cstdio>

namespace graftd::chaos {

std::string to_event_line(const FaultNews& news, std::int64_t now_ms) {
  const std::string name = news.begins ? "fault.begin" : "fault.end";
  boost::json::object params;
  boost::json::object line = {
      {"@level", "info"},
      {"@message", (news.begins ? "fault begins: " : "fault ends: ") + news.text},
      {"@module", "chaos"},
      {"@timestamp", format_rfc3339_ms(now_ms)},
      {"event", name},
      {"id", news.id},
      {"kind", news.kind}};
  for (const auto& [key, value] : news.details) {
    line[key == "node" ? "target" : key] = value;
    params[key] = value;
  }
  if (news.expires_ms) {
    line["expires"] = format_rfc3339_ms(*news.expires_ms);
  }
  params["text"] = news.text;
  // Each line is an incarnation of its own, so that no hole in the numbers is ever seen.
  std::string event;
  append_event_head(event,
                    {.node = "chaos",
                     .incarnation = static_cast<std::uint64_t>(2 * now_ms + (news.begins ? 0 : 1)),
                     .seq = 1,
                     .wall_us = now_ms * 1000,
                     .type = name,
                     .module = "chaos",
                     .level = "info"});
  event += boost::json::serialize(
      boost::json::object{{"id", news.id}, {"kind", news.kind}, {"params", std::move(params)}});
  // Both are one object.
  std::string text = boost::json::serialize(line);
  text.back() = ',';
  return text + event.substr(1) + "}";
}

HttpAsk vizor_ask(const std::string& given, const std::string& line) {
  const std::string url = without_login(given);
  constexpr std::uint16_t port_default = 8090;
  const std::size_t scheme_end = url.find("://");
  const std::size_t host_begin = scheme_end == std::string::npos ? 0 : scheme_end + 3;
  const std::size_t path_begin = std::min(url.find('/', host_begin), url.size());
  const std::string path = url.substr(path_begin);
  const auto vizor = read_endpoint(url.substr(0, path_begin), port_default);
  if (!std::holds_alternative<HostPort>(vizor)) {
    throw BadUsage("-vizor \"" + url + "\" is not a valid URL; use the form http://vizor:8090");
  }
  return {.method = "POST",
          .to = std::get<HostPort>(vizor),
          .target = path.empty() || path == "/" ? "/log" : path,
          .body = line,
          .vizor = given};
}

void tell_vizor(Host& host, const std::string& url, const std::string& line, std::ostream& err) {
  if (url.empty()) {
    return;
  }
  const HttpReply reply = host.http(vizor_ask(url, line));
  if (reply.status < 200 || reply.status > 299) {
    err << "graftd chaos: vizor at " << without_login(url) << " was not notified"
        << (reply.status == 0 ? ": " + reply.body : ": HTTP status " + std::to_string(reply.status))
        << "; the web UI will not show this fault\n";
  }
}

}  // namespace graftd::chaos
