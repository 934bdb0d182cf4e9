#include "store/archive/archiver_state.hpp"

#include "store/data_directory.hpp"
#include "store/files/read_file.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <fcntl.h>
#include <tuple>
#include <unistd.h>

namespace graftd::store::archive {
namespace {

// The JSON is padded with spaces, so that the file never needs a further block.
constexpr std::size_t file_bytes = 8192;

std::string state_path(const std::string& directory) { return directory + "/archiver.tmp"; }

boost::json::object to_json(const Backoff& backoff) {
  return {{"attempts", backoff.attempts}, {"since_us", backoff.since.time_since_epoch().count()}};
}

Backoff to_backoff(const boost::json::value& json) {
  return {json.at("attempts").to_number<std::uint64_t>(),
          WallInstant(Duration(json.at("since_us").to_number<std::int64_t>()))};
}

}  // namespace

Duration Backoff::remaining(WallInstant now, Duration first, Duration max) const {
  if (attempts < 2 || since > now) {
    return {};
  }
  Duration delay = first;
  for (std::uint64_t attempt = 2; attempt < attempts && delay < max; ++attempt) {
    delay *= 2;
  }
  return std::max(since + std::min(delay, max), now) - now;
}

ArchiverState load_archiver_state(const std::string& directory) {
  const std::string text = read_file(state_path(directory), file_bytes).value_or("");
  try {
    boost::json::parse_options options;
    options.allow_invalid_utf8 = true;  // A condition can name a path.
    const boost::json::value json = boost::json::parse(text, {}, options);
    ArchiverState state{.watches = to_backoff(json.at("watches")),
                        .snapshots = to_backoff(json.at("snapshots")),
                        .replacements = to_backoff(json.at("replacements"))};
    if (const boost::json::value* others = json.as_object().if_contains("others")) {
      state.others = {others->at("peak_bytes").to_number<std::uint64_t>(),
                      others->at("room_bytes").to_number<std::uint64_t>(),
                      others->at("taken_bytes").to_number<std::uint64_t>()};
    }
    for (std::size_t i = 0; i < condition_names.size(); ++i) {
      if (const boost::json::value* clause = json.as_object().if_contains(condition_names[i])) {
        state.conditions[static_cast<Condition>(i)] = clause->as_string();
      }
    }
    return state;
  } catch (const std::exception&) {
    return {};
  }
}

void save_archiver_state(const std::string& directory, const ArchiverState& state) {
  boost::json::object json{{"watches", to_json(state.watches)},
                           {"snapshots", to_json(state.snapshots)},
                           {"replacements", to_json(state.replacements)}};
  if (state.others) {
    json["others"] = {{"peak_bytes", state.others->peak_bytes},
                      {"room_bytes", state.others->room_bytes},
                      {"taken_bytes", state.others->taken_bytes}};
  }
  for (const auto& [condition, clause] : state.conditions) {
    json[condition_names.at(static_cast<std::size_t>(condition))] = clause;
  }
  std::string text = boost::json::serialize(json);
  text.resize(file_bytes, ' ');
  const FileDescriptor file(
      ::open(state_path(directory).c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (file) {
    std::ignore = ::pwrite(file.get(), text.data(), text.size(), 0);
  }
}

void remove_archiver_state(const std::string& directory) {
  ::unlink(state_path(directory).c_str());
}

}  // namespace graftd::store::archive
