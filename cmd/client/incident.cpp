#include "cmd/client/incident.hpp"

#include "cmd/cli/credentials.hpp"
#include "cmd/cli/output.hpp"
#include "cmd/cli/system_info.hpp"
#include "core/json_writer.hpp"
#include "net/http/client.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <variant>

namespace graftd {
namespace {

namespace json = boost::json;

// The status itself does not wait for it any longer.
constexpr Duration patience = std::chrono::milliseconds(500);
constexpr std::size_t text_bytes_max = 400;

json::value ask_story(const HostPort& vizor, const std::string& url) {
  HttpRequest request;
  request.method = "GET";
  request.path = "/api/story";
  request.query = "n=1";
  request.target = "/api/story?n=1";
  HttpConnection connection(
      vizor, patience, {.body_bytes_max = 1 << 20}, credentials_for_vizor(url));
  const auto answer = connection.call(request, patience);
  if (!answer.has_value() || answer->status != 200) {
    return nullptr;
  }
  boost::system::error_code failure;
  json::value story = json::parse(answer->body, failure);
  return failure ? nullptr : story;
}

// The vizor that a node tells, as it is reached from here: what a node calls its own machine is the
// node's, not this one.
std::optional<HostPort> vizor_of(const HostPort& endpoint, const json::value& status) {
  boost::system::error_code missing;
  const json::value* url = status.find_pointer("/settings/vizor", missing);
  const json::string* text = url == nullptr ? nullptr : url->if_string();
  const auto read = read_endpoint(text == nullptr ? "" : std::string_view(*text));
  const HostPort* vizor = std::get_if<HostPort>(&read);
  if (vizor == nullptr) {
    return std::nullopt;
  }
  return is_this_machine(vizor->host) ? HostPort{endpoint.host, vizor->port} : *vizor;
}

// Part for part, each a text or {"t":"text"}. Control characters would reach the terminal.
std::string text_of(const json::value& parts) {
  std::string text;
  for (const json::value& part : parts.is_array() ? parts.as_array() : json::array()) {
    const json::value* said = part.is_object() ? part.as_object().if_contains("t") : &part;
    text += said != nullptr && said->is_string() ? std::string_view(said->as_string()) : "";
  }
  std::replace_if(
      text.begin(), text.end(), [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
  return std::string(prefix_of(text, text_bytes_max));
}

bool tells_of(const json::value& story, const std::string& node) {
  const json::value* members =
      story.is_object() ? story.as_object().if_contains("members") : nullptr;
  return members != nullptr && members->is_array() &&
         std::ranges::any_of(members->as_array(), [&](const json::value& it) {
           return it.is_string() && it.as_string() == node;
         });
}

std::string local_time(const char* format, std::int64_t at_us) {
  const std::time_t seconds = at_us / 1'000'000;
  std::tm parts{};
  ::localtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), format, &parts)};
}

}  // namespace

std::string to_text(const IncidentLine& line, std::int64_t now_us) {
  const bool today = local_time("%F", line.at_us) == local_time("%F", now_us);
  return local_time(today ? "%T " : "%F %T ", line.at_us) + line.text;
}

std::optional<IncidentLine> read_incident(const json::value& story, const std::string& node) {
  boost::system::error_code missing;
  const json::value* newest = story.find_pointer("/incidents/0", missing);
  const json::object* incident = newest == nullptr ? nullptr : newest->if_object();
  if (incident == nullptr || !incident->contains("title") || !tells_of(story, node)) {
    return std::nullopt;
  }
  const json::value* from = incident->if_contains("from");
  const std::int64_t* at_us = from == nullptr ? nullptr : from->if_int64();
  IncidentLine line{.at_us = at_us == nullptr ? 0 : *at_us, .text = text_of(incident->at("title"))};
  return line.text.empty() ? std::nullopt : std::optional(line);
}

std::optional<IncidentLine> NewestIncidents::ask(const HostPort& endpoint,
                                                 const json::value& status) {
  const std::optional<HostPort> vizor = vizor_of(endpoint, status);
  if (!vizor) {
    return std::nullopt;
  }
  auto known = stories_.find(*vizor);
  if (known == stories_.end()) {
    known = stories_.emplace(*vizor, ask_story(*vizor, cell(status.at("settings"), "vizor"))).first;
  }
  return read_incident(known->second, cell(status, "id"));
}

}  // namespace graftd
