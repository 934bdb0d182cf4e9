#include "viz/keys/archive/console.hpp"

#include "core/text/number.hpp"
#include "core/time/time_format.hpp"
#include "core/time/timestamp.hpp"
#include "net/encoding/json_text.hpp"
#include "net/loop/clock.hpp"
#include "viz/keys/archive/health.hpp"

#include <boost/json.hpp>

#include <expected>
#include <filesystem>

namespace graftd::viz::archive {
namespace {

// Returns 0, which means the latest revision, if the parameter is missing or empty.
std::expected<Revision, http::Response> revision_parameter(const http::Request& request,
                                                           std::string_view name) {
  const std::string text = request.query_value(name).value_or("");
  const auto number = parse_number<std::uint64_t>(text);
  if (!number && !text.empty()) {
    return std::unexpected(http::bad_request("the revision must be a whole number, such as 42"));
  }
  return Revision{number.value_or(0)};
}

// A backup never grows, and opening it reads all of it.
http::Response report_health(const std::string& path) {
  Health health;
  if (!std::filesystem::is_regular_file(path)) {
    store::archive::Archive archive(path);
    health = check_health(archive, net::wall_now(), default_lag_max);
  }
  return http::json_response(
      200,
      net::to_json_text({{"problems", boost::json::value_from(health.problems)},
                         {"warnings", boost::json::value_from(health.warnings)},
                         {"is_stale", health.is_stale},
                         {"is_restorable", health.is_restorable}}));
}

}  // namespace

http::Response Console::open(const http::Request& request) {
  When at;
  if (request.query_value("revision")) {
    const auto revision = revision_parameter(request, "revision");
    if (!revision) {
      return revision.error();
    }
    at.revision = *revision;
  } else if (const std::optional<std::string> time = request.query_value("time")) {
    const std::optional<std::int64_t> time_ns = parse_timestamp(*time);
    if (!time_ns) {
      return http::bad_request("the time must have a form such as 2026-12-29T14:05:00Z");
    }
    at.time = WallInstant(Duration(*time_ns / 1000));
  }
  auto reader = std::make_unique<Reader>(path_, at);
  boost::json::object body{{"path", std::filesystem::absolute(path_).string()},
                           {"spans", spans_json(reader->archive())}};
  try {
    const store::archive::Moment& moment = reader->moment();
    body["moment"] = {{"generation", moment.base->generation},
                      {"revision", moment.revision.value},
                      {"time", format_rfc3339_us(moment.time)},
                      {"caveat", moment.caveat}};
    reader_ = std::move(reader);
  } catch (const store::archive::ArchiveError& error) {
    body["problem"] = error.what();
  }
  return http::json_response(200, net::to_json_text(body));
}

http::Response Console::answer(const http::Request& request) {
  const std::scoped_lock lock(mutex_);
  try {
    if (request.path == "/vizor/archive") {
      return open(request);
    }
    if (request.path == "/vizor/archive/health") {
      return report_health(path_);
    }
    const auto revision = revision_parameter(request, "at_revision");
    if (!revision) {
      return revision.error();
    }
    const When at{.revision = *revision,
                  .generation = request.query_value("at_generation").value_or("")};
    if (!reader_ || reader_->moment().revision != at.revision ||
        reader_->moment().base->generation != at.generation) {
      auto reader = std::make_unique<Reader>(path_, at);
      reader->moment();
      reader_ = std::move(reader);
    }
    return reader_->answer(request);
  } catch (const store::archive::ArchiveError& error) {
    return http::json_error(404, "not_in_archive", error.what());
  } catch (const std::exception& error) {
    return http::json_error(500, "archive_unreadable", error.what());
  }
}

}  // namespace graftd::viz::archive
