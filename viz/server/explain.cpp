#include "viz/server/explain.hpp"

#include "net/worker.hpp"
#include "viz/check/checker.hpp"
#include "viz/eventlog/event_log.hpp"
#include "viz/explain/logs.hpp"
#include "viz/explain/summary.hpp"
#include "viz/json_value.hpp"
#include "viz/server/state.hpp"
#include "viz/timeline/json.hpp"

#include <boost/asio/post.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace graftd::viz {

namespace {

// Of all events in one answer; more are left out.
constexpr std::size_t explained_bytes_max = std::size_t{128} << 20;

// The limit on uploads that are queued or being analyzed. An analysis can take seconds.
constexpr std::size_t max_unfinished_uploads = 2;

// name="x" or name=x among the parameters of a header.
std::string parameter_of(std::string_view header, std::string_view name) {
  const std::string begin = std::string(name) + "=";
  std::size_t at = header.find(begin);
  while (at != std::string_view::npos && at > 0 && header[at - 1] != ' ' && header[at - 1] != ';') {
    at = header.find(begin, at + 1);
  }
  if (at == std::string_view::npos) {
    return {};
  }
  std::string_view value = header.substr(at + begin.size());
  const bool quoted = value.starts_with('"');
  value.remove_prefix(quoted ? 1 : 0);
  return std::string(value.substr(0, value.find_first_of(quoted ? "\"" : "; \r\n")));
}

// What stands before `end`, which is taken too; nothing when it does not follow.
std::optional<std::string_view> take_until(std::string_view& rest, std::string_view end) {
  const std::size_t at = rest.find(end);
  if (at == std::string_view::npos) {
    return std::nullopt;
  }
  const std::string_view taken = rest.substr(0, at);
  rest.remove_prefix(at + end.size());
  return taken;
}

void read_files(const std::vector<DroppedFile>& files, foreign::Logs& logs) {
  for (const DroppedFile& file : files) {
    logs.open(file.name);
    logs.put(file.bytes);
  }
  logs.finish();
}

HttpResponse explain_upload(std::string_view content_type,
                            std::string_view body,
                            std::int64_t now_us) {
  const auto files = files_in_form(content_type, body);
  if (!files || files->empty()) {
    return bad_request(
        "the body must be a multipart form with files: curl -F f=@node0.log URL/api/explain");
  }
  try {
    return {.status = 200,
            .headers = {{"Content-Type", "application/x-ndjson"}},
            .body = explain_files(*files, now_us)};
  } catch (const std::runtime_error& error) {
    return bad_request(error.what());
  }
}

}  // namespace

std::optional<std::vector<DroppedFile>> files_in_form(std::string_view content_type,
                                                      std::string_view body) {
  const std::string boundary = parameter_of(content_type, "boundary");
  if (!content_type.starts_with("multipart/form-data") || boundary.empty()) {
    return std::nullopt;
  }
  const std::string mark = "--" + boundary;
  const std::string next = "\r\n" + mark;
  if (!body.starts_with(mark)) {
    return std::nullopt;
  }
  body.remove_prefix(mark.size());
  std::vector<DroppedFile> files;
  while (!body.starts_with("--")) {
    const std::optional<std::string_view> head = take_until(body, "\r\n\r\n");
    const std::optional<std::string_view> bytes = take_until(body, next);
    if (!head || !bytes) {
      return std::nullopt;
    }
    const std::string name = parameter_of(*head, "filename");
    if (!name.empty()) {
      files.push_back({name, *bytes});
    }
  }
  return files;
}

// The story is read as the command reads it. Lines that say nothing would take part in it if they
// were kept: they tell times, and speakers. So they are read for themselves.
std::string explain_files(const std::vector<DroppedFile>& files, std::int64_t now_us) {
  foreign::Logs logs({.now_us = now_us});
  read_files(files, logs);
  const story::Story story = story_of(logs);
  foreign::Logs lines({.now_us = now_us, .keeps_lines = true});
  read_files(files, lines);
  Checker checker(true);
  std::string events;
  std::uint64_t number = 0;
  std::uint64_t left_out = lines.each_event(explained_events_max, [&](StoredEvent event) {
    if (events.size() < explained_bytes_max) {
      events += reader_json(event, number) + "\n";
    }
    if (event.seen) {
      checker.put(std::move(*event.seen), event.at_us);
    }
    ++number;
  });
  checker.finish();
  const bool is_own = checker.events() > 0 && left_out == 0;
  left_out += number - static_cast<std::uint64_t>(std::count(events.begin(), events.end(), '\n'));
  const boost::json::object answer{{"source", string_value(source_of(logs.figures()))},
                                   {"story", to_json_object(story)},
                                   {"checks",
                                    is_own ? boost::json::parse(checks_json(checker, number))
                                           : boost::json::value(checks_json(logs))},
                                   {"lines", logs.figures().lines},
                                   {"unparsed", logs.figures().not_understood},
                                   {"left_out", left_out},
                                   {"summary", string_value(summary_of(logs) + checks_of(logs))}};
  return boost::json::serialize(answer) + "\n" + events;
}

void VizorServer::State::explain(HttpRequest request, const HttpRespond& respond) {
  if (explainer == nullptr) {
    explainer = std::make_unique<Worker>(
        Worker::Options{.thread_name = "graftd-explain", .max_unfinished = max_unfinished_uploads});
  }
  const std::string* type = request.header("content-type");
  Worker::Task task = [content_type = type == nullptr ? std::string() : *type,
                       body = std::move(request.body),
                       now_us = clock.now_us(),
                       weak = weak_from_this(),
                       respond,
                       &io = loop] {
    HttpResponse response = explain_upload(content_type, body, now_us);
    boost::asio::post(io, [weak, respond, response = std::move(response)]() mutable {
      if (const auto self = weak.lock(); self && !self->ended) {
        respond(std::move(response));
      }
    });
  };
  if (!explainer->submit(std::move(task))) {
    respond(busy_error("vizor is busy analyzing other logs; retry in a second"));
  }
}

}  // namespace graftd::viz
