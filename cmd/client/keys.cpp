#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/output.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/json_writer.hpp"
#include "core/overloaded.hpp"
#include "net/http/message.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <cstdio>
#include <fstream>
#include <iostream>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

namespace graftd {
namespace {

constexpr std::size_t value_bytes_most = 64 << 20;  // no node can be told to take more

// `what` says in an error where it comes from.
std::string read_value(std::istream& in, const std::string& what) {
  constexpr std::size_t part_bytes = 65536;
  std::string value;
  std::string part(part_bytes, '\0');
  errno = 0;
  while (in && value.size() <= value_bytes_most) {
    in.read(part.data(), static_cast<std::streamsize>(part.size()));
    value.append(part, 0, static_cast<std::size_t>(in.gcount()));
  }
  // Of the standard input only C's stream tells it.
  if (in.bad() || (&in == &std::cin && std::ferror(stdin) != 0)) {
    throw BadUsage("put: cannot read " + what + ": " + std::generic_category().message(errno));
  }
  if (value.size() > value_bytes_most) {
    throw BadUsage("put: " + what + " exceeds 64 MiB, the largest value that a node can accept");
  }
  return value;
}

// "-": standard input; "@file": a file; "@@text": "@text"; else the word itself.
std::string value_of(ClientRun& run, const std::string& word) {
  if (word == "-") {
    return read_value(run.streams.in, "standard input");
  }
  if (word.starts_with("@@") || !word.starts_with('@')) {
    return word.starts_with('@') ? word.substr(1) : word;
  }
  const std::string name = "the file \"" + word.substr(1) + "\"";
  std::ifstream file(word.substr(1), std::ios::binary);
  if (!file) {
    throw BadUsage("put: cannot read " + name + ": " + std::generic_category().message(errno) +
                   "; to write a value that begins with @, use @@");
  }
  return read_value(file, name);
}

std::string key_path(const std::string& key) {
  if (key.empty()) {
    throw BadUsage("the key must not be empty");
  }
  return "/v1/kv/" + percent_encode(key);
}

using Pairs = std::vector<std::pair<std::string, std::string>>;

Pairs pairs_of(ClientRun& run) {
  Pairs pairs;
  for (std::size_t i = 0; i < run.operands.size(); i += 2) {
    pairs.emplace_back(run.operands[i], value_of(run, run.operands[i + 1]));
  }
  return pairs;
}

std::string pairs_json(const Pairs& pairs) {
  std::string body;
  for (const auto& [key, value] : pairs) {
    body += body.empty() ? "{" : ",";
    const bool text = append_json_string(body, key);
    body += ":";
    if (!append_json_string(body, value) || !text) {
      throw BadUsage("put: multiple pairs must be UTF-8 text, but the pair with key \"" + key +
                     "\" is not; write it with a separate put");
    }
  }
  return body + "}";
}

std::string_view status_of(const HttpResponse& response) {
  if (is_success(response)) {
    return "ok";
  }
  if (response.status == status_not_found) {
    return "missing";
  }
  return surely_without_effect(response.status, true) ? "refused" : "unknown";
}

// What the answer says about the operation itself, for vizor.
std::string_view status_of(const CallAnswer& answer) {
  return std::visit(overloaded{[](const HttpResponse& response) { return status_of(response); },
                               [](const NoAnswer&) -> std::string_view { return "refused"; },
                               [](const OutcomeUnknown&) -> std::string_view { return "unknown"; }},
                    answer);
}

HttpHeaders condition_of(const ClientOptions& options) {
  if (options.if_absent) {
    return {{"If-None-Match", "*"}};
  }
  return options.if_revision.empty() ? HttpHeaders{}
                                     : HttpHeaders{{"If-Match", "\"" + options.if_revision + "\""}};
}

std::string past_of(const ClientOptions& options) {
  return options.revision.empty() ? "" : "revision=" + options.revision;
}

// To what lease a key is tied.
std::string tie_of(const ClientOptions& options) {
  return options.ttl             ? "ttl=" + std::to_string(options.ttl->count() / 1000) + "ms"
         : options.lease.empty() ? ""
                                 : "lease=" + percent_encode(options.lease);
}

// Asks, and tells vizor of the operation that it is.
CallAnswer ask_watched(ClientRun& run,
                       std::string_view kind,
                       const std::string& method,
                       const std::string& key,
                       const std::string& value = "") {
  const bool reads = kind == "get";
  // An old value is what these ask for.
  const bool watched = !reads || (!run.options.local && run.options.revision.empty());
  const std::string path = key_path(key);
  const std::string past = reads ? past_of(run.options) : tie_of(run.options);
  const std::uint64_t operation =
      watched
          ? run.events.called(
                kind, key, kind == "put" ? std::optional<std::string_view>(value) : std::nullopt)
          : 0;
  const HttpHeaders condition = condition_of(run.options);
  CallAnswer answer = run.caller.ask(method,
                                     path,
                                     run.options.local ? "level=local" : past,
                                     value,
                                     reads ? Effect::read : Effect::write_once,
                                     condition);
  const auto* response = std::get_if<HttpResponse>(&answer);
  if (watched) {
    run.events.returned(operation,
                        status_of(answer),
                        reads && response != nullptr && is_success(*response)
                            ? std::optional<std::string_view>(response->body)
                            : std::nullopt);
  }
  return answer;
}

// "EX 10" and the like behind `set KEY VALUE` of redis-cli: its options, and never keys.
bool are_options_of_redis(const std::vector<std::string>& words) {
  constexpr std::array<std::string_view, 4> with_number = {"ex", "px", "exat", "pxat"};
  constexpr std::array<std::string_view, 4> alone = {"nx", "xx", "get", "keepttl"};
  std::size_t at = 0;
  while (at < words.size()) {
    std::string word = words[at];
    std::ranges::transform(word, word.begin(), [](unsigned char c) { return std::tolower(c); });
    const bool number = at + 1 < words.size() && !words[at + 1].empty() &&
                        words[at + 1].find_first_not_of("0123456789") == std::string::npos;
    if (number && std::ranges::find(with_number, word) != with_number.end()) {
      at += 2;
    } else if (std::ranges::find(alone, word) != alone.end()) {
      ++at;
    } else {
      return false;
    }
  }
  return !words.empty();
}

void refuse_doubtful_pairs(const std::vector<std::string>& operands) {
  const std::size_t pair = std::min<std::size_t>(operands.size(), 2);
  const std::vector<std::string> more(operands.begin() + static_cast<std::ptrdiff_t>(pair),
                                      operands.end());
  if (are_options_of_redis(more)) {
    throw BadUsage(
        "put: \"" + more.front() +
        "\" is a Redis option, so nothing was written; use -ttl for expiry and -if-absent or "
        "-if-revision for conditions. If it is a key, put that pair first");
  }
  if (operands.empty() || operands.size() % 2 != 0) {
    const std::string first = operands.empty() ? "" : operands.front();
    const std::size_t equals = first.find('=');
    const bool in_one = operands.size() == 1 && equals != std::string::npos && equals > 0;
    throw BadUsage("missing value; put takes KEY VALUE [KEY VALUE ...], for example: put " +
                   (in_one ? first.substr(0, equals) + " " + first.substr(equals + 1) : "user kj"));
  }
}

int put_pairs(ClientRun& run) {
  const Pairs pairs = pairs_of(run);
  const std::string body = pairs_json(pairs);
  std::vector<std::uint64_t> operations;
  for (const auto& [key, value] : pairs) {
    operations.push_back(run.events.called("put", key, value));
  }
  CallAnswer answer = run.caller.ask("POST", "/key", "", body, Effect::write_once);
  for (const std::uint64_t operation : operations) {
    run.events.returned(operation, status_of(answer));
  }
  return report_write(run, std::move(answer));
}

int get_key(ClientRun& run, const std::string& key) {
  const std::optional<HttpResponse> response = answer_of(run, ask_watched(run, "get", "GET", key));
  if (!response) {
    return client_exit_unreachable;
  }
  if (response->status == status_not_found) {
    run.streams.err << "graftd client: key not found: \"" << key << "\"\n";
    return client_exit_negative;
  }
  if (!is_success(*response)) {
    return refuse(run, *response);
  }
  const bool text = run.options.output == Output::text;
  if (run.options.output == Output::json) {
    run.streams.out << value_json(key, response->body, header_or(*response, "x-graftd-revision"));
  } else {
    // Of several, each value has its key before it.
    run.streams.out << (text && run.operands.size() > 1 ? key + "\t" : "") << response->body
                    << (text ? "\n" : "");
  }
  return 0;
}

}  // namespace

int put_keys(ClientRun& run) {
  if (run.operands.size() == 1 && run.streams.in_brings_data) {
    const std::string value = read_value(run.streams.in, "standard input");
    if (value.empty() && run.operands.front().find('=') != std::string::npos) {
      refuse_doubtful_pairs(run.operands);
    }
    if (value.empty()) {
      throw BadUsage("put: standard input is empty; to write an empty value, use: put " +
                     run.operands.front() + " ''");
    }
    return report_write(run, ask_watched(run, "put", "PUT", run.operands.front(), value));
  }
  refuse_doubtful_pairs(run.operands);
  if (run.operands.size() > 2 &&
      !(condition_of(run.options).empty() && tie_of(run.options).empty())) {
    throw BadUsage("put: a condition or lease applies to a single key; use txn for several keys");
  }
  if (run.operands.size() > 2) {
    return put_pairs(run);
  }
  return report_write(
      run, ask_watched(run, "put", "PUT", run.operands.front(), value_of(run, run.operands[1])));
}

std::string read_word(ClientRun& run, const std::string& word) { return value_of(run, word); }

int get_keys(ClientRun& run) {
  if (run.options.prefix) {
    expect_operands(run, 1, "get -prefix takes one key prefix: get -prefix app/");
    return get_prefix(run, run.operands.front());
  }
  if (run.operands.empty()) {
    throw BadUsage("get takes one or more keys: get user");
  }
  int exit_code = 0;
  for (const std::string& key : run.operands) {
    exit_code = std::max(exit_code, get_key(run, key));
    if (exit_code == client_exit_unreachable) {
      break;
    }
  }
  return exit_code;
}

int delete_key(ClientRun& run) {
  if (run.options.prefix) {
    expect_operands(run, 1, "del -prefix takes one key prefix: del -prefix app/");
    return delete_prefix(run, run.operands.front());
  }
  expect_operands(run, 1, "del takes one key: del user");
  return report_write(run, ask_watched(run, "del", "DELETE", run.operands.front()));
}

}  // namespace graftd
