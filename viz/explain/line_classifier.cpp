#include "viz/explain/line_classifier.hpp"

#include "viz/explain/member_names.hpp"
#include "viz/scanner.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstring>
#include <string>
#include <vector>

namespace graftd::viz::explain {

namespace {

// The patterns of Scope::tls_error and Scope::service_line.
constexpr std::string_view certificate_errors = "x509: |certificate";
constexpr std::string_view member_services =
    "(etcd)|(k3s|(rke2)|(consul)|(nomad)|(vault)|(bao)|(graftd)|task:etcd,|task:k3s|task:consul,|"
    "task:nomad,|task:vault,|task:bao,|task:graftd,|etcd.service|etcd-member.service|etcd@|"
    "k3s.service|rke2-server.service|consul.service|nomad.service|vault.service|bao.service|"
    "graftd.service";
// The level of a warning or error in a line whose prefix could not be removed.
constexpr std::string_view level_markers = "level:warn|level:error|level:fatal|[warn|[err";
// What precedes an error that another process returned.
constexpr std::string_view relay_markers =
    "rpc error: |rpc error making call|forwarded rpc|forward request|failed to forward|"
    "error making api request|unexpected response code|unexpected http status|error from server|"
    "failed to send snapshot to|failed to install snapshot|failed to join |join attempt failed";

// Removes and returns the text before the first `delimiter`, or all of it.
std::string_view consume_part(std::string_view& text, std::string_view delimiter) {
  const std::string_view part = text.substr(0, text.find(delimiter));
  text.remove_prefix(std::min(part.size() + delimiter.size(), text.size()));
  return part;
}

bool matches_pattern(std::string_view text, std::string_view pattern) {
  bool found = true;
  while (found && !pattern.empty()) {
    std::string_view term = consume_part(pattern, " & ");
    found = false;
    while (!found && !term.empty()) {
      found = text.find(consume_part(term, "|")) != npos;
    }
  }
  return found;
}

// Returns the beginning of a line in the form in which it is matched; see CatalogRow.
std::string normalize_line(std::string_view text) {
  constexpr std::size_t matched_bytes_max = 4096;
  std::string out(text.substr(0, matched_bytes_max));
  char* end = out.data();
  for (const char c : std::string_view(out)) {
    *end = c == '=' ? ':' : c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    end += c == '"' || c == '\\' ? 0 : 1;
  }
  out.resize(static_cast<std::size_t>(end - out.data()));
  return out;
}

// Finds the rows that match a line in one pass, whatever the size of the catalog: each alternative
// of a row's first term is hashed by its first four bytes.
class CatalogIndex {
 public:
  CatalogIndex() {
    for (const CatalogRow& row : catalog_rows()) {
      std::string_view other_terms = row.pattern;
      std::string_view first_term = consume_part(other_terms, " & ");
      while (!first_term.empty()) {
        const std::string_view text = consume_part(first_term, "|");
        std::uint16_t& head = heads_[bucket_of(text.data())];
        entries_.push_back({text, other_terms, &row, head});
        head = static_cast<std::uint16_t>(entries_.size() - 1);
      }
    }
  }

  // Returns the rows whose patterns match the normalized `text`, in the order of the catalog.
  std::vector<const CatalogRow*> find(std::string_view text) const {
    std::vector<const CatalogRow*> tried;
    std::vector<const CatalogRow*> rows;
    for (std::string_view rest = text; rest.size() >= sizeof(std::uint32_t);
         rest.remove_prefix(1)) {
      for (std::size_t i = heads_[bucket_of(rest.data())]; i != 0; i = entries_[i].next) {
        const Entry& entry = entries_[i];
        if (rest.starts_with(entry.text) && std::ranges::find(tried, entry.row) == tried.end()) {
          tried.push_back(entry.row);
          if (matches_pattern(text, entry.other_terms)) {
            rows.push_back(entry.row);
          }
        }
      }
    }
    std::sort(rows.begin(), rows.end());
    return rows;
  }

 private:
  static constexpr unsigned bucket_bits = 14;

  struct Entry {
    std::string_view text;
    std::string_view other_terms;
    const CatalogRow* row = nullptr;
    std::uint16_t next = 0;  // The next entry in the same bucket, or 0.
  };

  static std::size_t bucket_of(const char* bytes) {
    std::uint32_t word = 0;
    std::memcpy(&word, bytes, sizeof(word));
    return (word * 0x9e3779b1U) >> (32 - bucket_bits);
  }

  std::array<std::uint16_t, std::size_t{1} << bucket_bits> heads_{};
  std::vector<Entry> entries_ = std::vector<Entry>(1);  // Entry 0 is unused.
};

LineLevel parse_line_level(std::string_view level) {
  const auto begins_with_one_of = [&](std::string_view letters) {
    return !level.empty() && letters.find(level.front()) != npos;
  };
  return begins_with_one_of("IiNn")     ? LineLevel::info
         : begins_with_one_of("Ww")     ? LineLevel::warning
         : begins_with_one_of("Ee")     ? LineLevel::error
         : begins_with_one_of("CcFfPp") ? LineLevel::fatal
         : begins_with_one_of("DdTt")   ? LineLevel::debug
                                        : LineLevel::none;
}

const CatalogRow* find_catalog_row(std::string_view text, LineLevel level) {
  static const CatalogIndex index;
  const std::vector<const CatalogRow*> rows = index.find(text);
  const auto found = std::ranges::find_if(rows, [&](const CatalogRow* row) {
    switch (row->scope) {
      case Scope::warning:
        return level >= LineLevel::none;
      case Scope::peer_error:
        return std::ranges::find(rows, Signal::peer_failed, &CatalogRow::signal) != rows.end();
      case Scope::tls_error:
        return matches_pattern(text, certificate_errors);
      case Scope::service_line:
        return matches_pattern(text, member_services);
      case Scope::any_level:
        break;
    }
    return true;
  });
  return found == rows.end() ? nullptr : *found;
}

// Returns the word after the first `label` in `text`, or an empty view.
std::string_view word_after(std::string_view text, std::string_view label) {
  const std::size_t pos = text.find(label);
  if (pos == npos) {
    return {};
  }
  text.remove_prefix(pos + label.size());
  text = text.substr(0, text.find_first_of(" ,)]}\"\\"));
  return text.ends_with(':') ? text.substr(0, text.size() - 1) : text;
}

// Returns the ID in hashicorp/raft's "{Voter ID ADDRESS}" or its JSON form, the address in a URL,
// or else the first word.
std::string_view peer_in_field(std::string_view value) {
  for (const std::string_view label : {"\"ID\":\"", "Voter ", "Nonvoter "}) {
    if (const std::string_view id = word_after(value, label); !id.empty()) {
      return id;
    }
  }
  return value.starts_with('{') ? std::string_view() : extract_address(value);
}

std::string_view find_named_peer(logformat::Line& line) {
  for (const std::string_view name : {"remote-peer-id",
                                      "remote-member-id",
                                      "peer-id",
                                      "remote-peer-server-name",
                                      "remote-peer-id-from",
                                      "removed-member-id",
                                      "removed-remote-peer-id",
                                      "added-peer-id",
                                      "peer",
                                      "target",
                                      "server-id",
                                      "server",
                                      "member",
                                      "from",
                                      "host",
                                      "address",
                                      "leader_addr"}) {
    if (const std::string_view value = line.fields[name]; !value.empty()) {
      return peer_in_field(value);
    }
  }
  // etcd's text format has a hexadecimal ID after one of these words.
  for (const std::string_view label :
       {"peer ", "member ", "peer[", "remote[", "dial ", "read ", "write ", "message to "}) {
    const std::string_view word = word_after(line.message, label);
    if (!word.empty() && Scanner(word).consume_hex() == word) {
      return word;
    }
  }
  for (const std::string_view label : {"Suspect ",
                                       "Was able to connect to ",
                                       "Marking ",
                                       "Pull with ",
                                       "{Voter ",
                                       "heartbeat to ",
                                       "Failed to contact ",
                                       "lookup ",
                                       "dial tcp "}) {
    if (const std::string_view word = word_after(line.text, label); !word.empty()) {
      const std::size_t arrow = word.find("->");  // Go writes a connection as LOCAL->REMOTE.
      return arrow == npos ? word : word.substr(arrow + 2);
    }
  }
  return {};
}

std::int64_t find_reported_duration_us(logformat::Line& line) {
  for (const std::string_view name :
       {"took", "time spent", "exceeded-duration", "clock-drift", "slowest", "duration", "ahead"}) {
    if (const auto us = logformat::parse_duration_us(line.fields[name])) {
      return std::max<std::int64_t>(*us, 0);
    }
  }
  for (const std::string_view label :
       {"too long (", "too long [", "sync duration of ", "timeout for ", "too high ["}) {
    if (const auto us = logformat::parse_duration_us(word_after(line.message, label))) {
      return std::max<std::int64_t>(*us, 0);
    }
  }
  return 0;
}

// Returns the meaning of `signal` in a line that relays the error of another process. Such a line
// says nothing about the writer's own disk, memory or state.
Signal as_relayed(Signal signal) {
  switch (signal) {
    case Signal::no_disk_space:
      return Signal::remote_disk_full;
    case Signal::damaged_file:
    case Signal::allocation_failed:
    case Signal::sealed:
    case Signal::crashed:
    case Signal::io_error:
    case Signal::out_of_descriptors:
      return Signal::uncataloged;
    default:
      return signal;
  }
}

// Adjusts the signals whose meaning depends on the values in the line.
Signal refine_by_values(const Classification& match, logformat::Line& line) {
  constexpr std::uint64_t many_keys = 1000;
  constexpr std::uint64_t many_bytes = 1'000'000;
  if (match.signal == Signal::slow_request &&
      (number_after(line.text, "range_response_count:") >= many_keys ||
       number_after(line.text, " size:") >= many_bytes ||
       number_after(line.fields["response size"], "") >= many_bytes ||
       number_after(line.fields["response_bytes"], "") >= many_bytes)) {
    return Signal::expensive_request;
  }
  // etcd logs this line in addition to the others about a slow or failed request.
  if (match.signal == Signal::slow_request && line.message == "request stats") {
    return Signal::routine;
  }
  // etcd counts the delay of a probe as clock drift. The logged round-trip time is a moving average
  // in which the latest probe has a weight of one eighth.
  if (match.signal == Signal::clock_drift &&
      logformat::parse_duration_us(line.fields["rtt"]).value_or(0) * 10 > match.duration_us) {
    return Signal::uncataloged;
  }
  return match.signal;
}

// Describes the client, the key and the longest stage of a slow request, as far as `line` has them.
std::string describe_request(logformat::Line& line) {
  logformat::Fields& fields = line.fields;
  const std::string_view key =
      fields.has("key") ? fields["key"] : word_after(line.text, "key:\\\"");
  const std::string_view user = fields["user"];
  const std::string_view client = fields[fields.has("remote") ? "remote" : "client"];
  std::string text;
  if (!client.empty()) {
    text = fmt::format(" came from {}{}{}", user, user.empty() ? "" : " at ", client);
  }
  if (!key.empty()) {
    text += fmt::format("{} was for {}", text.empty() ? "" : " and", key);
  }
  text = text.empty() ? text : "The slowest" + text + ".";
  constexpr std::array stages = {"queue", "disk", "quorum", "apply", "send"};
  const char* stage = std::ranges::max(
      stages, {}, [&](const char* name) { return logformat::parse_duration_us(fields[name]); });
  return fields.has(stage)
             ? fmt::format("{}{}Its longest stage was {}.", text, text.empty() ? "" : " ", stage)
             : text;
}

}  // namespace

std::optional<Classification> classify_line(logformat::Line& line) {
  Classification match{.level = parse_line_level(line.level)};
  if (match.level == LineLevel::debug) {
    return std::nullopt;
  }
  const std::string text = normalize_line(line.text);
  match.row = find_catalog_row(text, match.level);
  if (match.level == LineLevel::none && matches_pattern(text, level_markers)) {
    match.level = LineLevel::warning;
  }
  if (match.row == nullptr && match.level < LineLevel::warning) {
    return std::nullopt;
  }
  match.signal = match.row == nullptr ? Signal::uncataloged : match.row->signal;
  if (as_relayed(match.signal) != match.signal && matches_pattern(text, relay_markers)) {
    match.signal = as_relayed(match.signal);
  }
  if (match.level == LineLevel::fatal && match.signal > Signal::out_of_descriptors) {
    match.signal = Signal::fatal_error;
  }
  if (match.signal >= Signal::slow_fsync && match.signal <= Signal::clock_drift) {
    match.duration_us = find_reported_duration_us(line);
    match.signal = refine_by_values(match, line);
  }
  if (match.signal == Signal::uncataloged) {
    match.error = line.fields[line.fields.has("error") ? "error" : "err"];
  }
  // An HTTP server names its client, and a forwarded request may have failed on any server.
  if (match.signal == Signal::remote_disk_full &&
      (line.fields.has("from") ||
       matches_pattern(text, "making call: rpc error|rpc error: rpc error"))) {
    return match;
  }
  const Problem* problem = problem_of(match.signal);
  if (problem != nullptr
          ? problem->culprit == Culprit::peer || problem->culprit == Culprit::outlier ||
                match.signal == Signal::own_certificate_rejected
          : match.signal >= Signal::peer_connected && match.signal <= Signal::peer_removed) {
    match.peer = find_named_peer(line).substr(0, MemberNames::name_bytes_max);
  }
  return match;
}

std::string describe_details(Signal signal, logformat::Line& line) {
  if (signal == Signal::slow_request || signal == Signal::expensive_request) {
    return describe_request(line);
  }
  // An uncataloged error can turn out to be the reason for an exit.
  if (signal != Signal::fatal_error && signal != Signal::crashed && signal != Signal::uncataloged &&
      signal != Signal::client_limit && signal != Signal::awaits_cluster) {
    return {};
  }
  const std::string_view error = line.fields[line.fields.has("error") ? "error" : "detail"];
  const std::string_view message =
      line.format == logformat::Format::bare ? line.text : line.message;
  return fmt::format("It logged: {}{}{}.", message, error.empty() ? "" : ": ", error);
}

}  // namespace graftd::viz::explain
