#include "viz/server/explain.hpp"

#include "net/loop/worker.hpp"
#include "viz/check/checker.hpp"
#include "viz/eventlog/event_log.hpp"
#include "viz/explain/logs.hpp"
#include "viz/explain/summary.hpp"
#include "viz/json_value.hpp"
#include "viz/server/state.hpp"
#include "viz/timeline/json.hpp"

#include <boost/asio/post.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace graftd::viz::server {

namespace {

// The limit on the total size of the events in one response. Further events are omitted.
constexpr std::size_t explain_bytes_max = std::size_t{128} << 20;

// The limit on uploads that are queued or being analyzed. An analysis can take seconds.
constexpr std::size_t max_unfinished_uploads = 2;

// Returns the value of the header parameter name="x" or name=x, or "" if it is absent.
std::string header_parameter(std::string_view header, std::string_view name) {
  const std::string prefix = std::string(name) + "=";
  std::size_t pos = header.find(prefix);
  while (pos != std::string_view::npos && pos > 0 && header[pos - 1] != ' ' &&
         header[pos - 1] != ';') {
    pos = header.find(prefix, pos + 1);
  }
  if (pos == std::string_view::npos) {
    return {};
  }
  std::string_view value = header.substr(pos + prefix.size());
  const bool quoted = value.starts_with('"');
  value.remove_prefix(quoted ? 1 : 0);
  return std::string(value.substr(0, value.find_first_of(quoted ? "\"" : "; \r\n")));
}

// Returns the text before `delimiter` and removes both from `input`. Returns nullopt if the
// delimiter does not occur.
std::optional<std::string_view> consume_until(std::string_view& input, std::string_view delimiter) {
  const std::size_t pos = input.find(delimiter);
  if (pos == std::string_view::npos) {
    return std::nullopt;
  }
  const std::string_view consumed = input.substr(0, pos);
  input.remove_prefix(pos + delimiter.size());
  return consumed;
}

void load_logs(const std::vector<UploadedFile>& files, explain::LogAnalyzer& logs) {
  for (const UploadedFile& file : files) {
    logs.open_file(file.name);
    logs.feed(file.bytes);
  }
  logs.finish();
}

http::Response explain_upload(std::string_view content_type,
                              std::string_view body,
                              std::int64_t now_us) {
  const auto files = parse_multipart_files(content_type, body);
  if (!files || files->empty()) {
    return http::bad_request(
        "the body must be a multipart form with files: curl -F f=@node0.log URL/api/explain");
  }
  try {
    return {.status = 200,
            .headers = {{"Content-Type", "application/x-ndjson"}},
            .body = explain_files(*files, now_us)};
  } catch (const std::runtime_error& error) {
    return http::bad_request(error.what());
  }
}

}  // namespace

std::optional<std::vector<UploadedFile>> parse_multipart_files(std::string_view content_type,
                                                               std::string_view body) {
  const std::string boundary = header_parameter(content_type, "boundary");
  if (!content_type.starts_with("multipart/form-data") || boundary.empty()) {
    return std::nullopt;
  }
  const std::string first_delimiter = "--" + boundary;
  const std::string delimiter = "\r\n" + first_delimiter;
  if (!body.starts_with(first_delimiter)) {
    return std::nullopt;
  }
  body.remove_prefix(first_delimiter.size());
  std::vector<UploadedFile> files;
  while (!body.starts_with("--")) {
    const std::optional<std::string_view> headers = consume_until(body, "\r\n\r\n");
    const std::optional<std::string_view> bytes = consume_until(body, delimiter);
    if (!headers || !bytes) {
      return std::nullopt;
    }
    const std::string name = header_parameter(*headers, "filename");
    if (!name.empty()) {
      files.push_back({name, *bytes});
    }
  }
  return files;
}

// The files are parsed twice. The first pass builds the timeline exactly as `graftd explain` does.
// The second keeps all lines for the event list; it cannot also serve the timeline, because the
// extra lines contribute times and node names that would change the result.
std::string explain_files(const std::vector<UploadedFile>& files, std::int64_t now_us) {
  explain::LogAnalyzer logs({.now_us = now_us});
  load_logs(files, logs);
  const timeline::Timeline timeline = explain::build_timeline(logs);
  explain::LogAnalyzer all_lines({.now_us = now_us, .keep_lines = true});
  load_logs(files, all_lines);
  check::Checker checker(true);
  std::string events;
  std::uint64_t number = 0;
  std::uint64_t omitted =
      all_lines.for_each_event(explain_events_max, [&](ingest::StoredEvent event) {
        if (events.size() < explain_bytes_max) {
          events += eventlog::to_journal_json(event, number) + "\n";
        }
        if (event.check_event) {
          checker.add(std::move(*event.check_event), event.wall_us);
        }
        ++number;
      });
  checker.finish();
  const bool has_all_native_events = checker.events() > 0 && omitted == 0;
  omitted += number - static_cast<std::uint64_t>(std::count(events.begin(), events.end(), '\n'));
  const boost::json::object response{
      {"source", string_value(explain::format_sources(logs.stats()))},
      {"story", timeline::to_json_object(timeline)},
      {"checks",
       has_all_native_events ? check::render_json(checker, number) : explain::checks_to_json(logs)},
      {"lines", logs.stats().lines},
      {"unparsed", logs.stats().unparsed},
      {"left_out", omitted},
      {"summary", string_value(explain::format_summary(logs) + explain::format_checks(logs))}};
  return fmt::format("{}\n{}", boost::json::serialize(response), events);
}

void Server::Impl::handle_explain(http::Request request, const http::Responder& respond) {
  if (explain_worker == nullptr) {
    explain_worker = std::make_unique<net::Worker>(net::Worker::Options{
        .thread_name = "graftd-explain", .max_unfinished = max_unfinished_uploads});
  }
  const std::string* type = request.header("content-type");
  net::Worker::Task task = [content_type = type == nullptr ? std::string() : *type,
                            body = std::move(request.body),
                            now_us = clock.now_us(),
                            weak = weak_from_this(),
                            respond,
                            &io = loop] {
    http::Response response = explain_upload(content_type, body, now_us);
    boost::asio::post(io, [weak, respond, response = std::move(response)]() mutable {
      if (const auto self = weak.lock(); self && !self->stopped) {
        respond(std::move(response));
      }
    });
  };
  if (!explain_worker->submit(std::move(task))) {
    respond(http::busy_error("vizor is busy analyzing other logs; retry in a second"));
  }
}

}  // namespace graftd::viz::server
