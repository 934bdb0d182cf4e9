#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/output.hpp"
#include "cmd/client/subcommands.hpp"
#include "net/base64.hpp"
#include "net/http/message.hpp"

#include <boost/json.hpp>

#include <functional>
#include <iostream>
#include <optional>

namespace graftd {
namespace {

namespace json = boost::json;

constexpr std::size_t keys_a_page = 1000;

std::string page_query(const ClientRun& run,
                       const std::string& prefix,
                       const std::string& after,
                       const std::string& revision) {
  return "prefix=" + percent_encode(prefix) + "&limit=" + std::to_string(keys_a_page) +
         (after.empty() ? "" : "&after=" + percent_encode(after)) +
         (revision.empty() ? "" : "&revision=" + revision) +
         (run.options.keys_only ? "&keys" : "") + (run.options.local ? "&level=local" : "");
}

// All keys that begin so, as they were together; `take` gets each. The exit code.
int each_key(ClientRun& run,
             const std::string& prefix,
             const std::function<void(const json::object&)>& take) {
  std::string revision = run.options.revision;
  std::string after;
  for (bool more = true; more;) {
    const std::optional<HttpResponse> response =
        answer_of(run,
                  run.caller.ask(
                      "GET", "/v1/kv", page_query(run, prefix, after, revision), "", Effect::read));
    if (!response) {
      return client_exit_unreachable;
    }
    boost::system::error_code failure;
    const json::value page = json::parse(response->body, failure);
    const json::object* body = page.if_object();
    const json::value* keys = body != nullptr ? body->if_contains("keys") : nullptr;
    const json::value* goes_on = body != nullptr ? body->if_contains("more") : nullptr;
    const bool is_page = keys != nullptr && keys->is_array() && goes_on != nullptr;
    if (!is_success(*response) || failure || !is_page) {
      return refuse(run, *response);
    }
    const std::string before = after;
    for (const json::value& cell : keys->get_array()) {
      if (cell.is_object()) {
        take(cell.get_object());
        after = bytes_in(cell.get_object(), "key");
      }
    }
    more = *goes_on == json::value(true) && after > before;
    revision = header_or(*response, "x-graftd-revision");
  }
  return 0;
}

// Others take patterns for keys, and a key may well have a '*' in it: so it is told when none has.
// The exit code.
int tell_of_pattern(const ClientRun& run, const std::string& prefix) {
  const std::size_t wildcard = prefix.find_first_of("*?[");
  if (wildcard == std::string::npos) {
    return 0;
  }
  run.streams.err << "graftd client: no key begins with \"" << prefix
                  << "\" (wildcards are not supported); try: graftd client ls "
                  << prefix.substr(0, wildcard) << "\n";
  return client_exit_negative;
}

int list_range(ClientRun& run,
               const std::string& prefix,
               const std::function<void(const json::object&)>& take) {
  bool is_empty = true;
  const int exit_code = each_key(run, prefix, [&](const json::object& cell) {
    is_empty = false;
    take(cell);
  });
  return exit_code == 0 && is_empty ? tell_of_pattern(run, prefix) : exit_code;
}

}  // namespace

std::string bytes_in(const json::object& cell, std::string_view name) {
  const json::value* text = cell.if_contains(name);
  if (text != nullptr && text->is_string()) {
    return std::string(text->get_string());
  }
  const json::value* packed = cell.if_contains(std::string(name) + "_base64");
  return packed != nullptr && packed->is_string() ? decode_base64(packed->get_string()).value_or("")
                                                  : "";
}

int list_keys(ClientRun& run) {
  if (run.operands.size() > 1) {
    throw BadUsage("ls takes at most one key prefix: ls app/");
  }
  return list_range(
      run, run.operands.empty() ? "" : run.operands.front(), [&](const json::object& cell) {
        run.streams.out << (run.options.output == Output::json ? json::serialize(cell)
                                                               : bytes_in(cell, "key"))
                        << "\n";
      });
}

int get_prefix(ClientRun& run, const std::string& prefix) {
  return list_range(run, prefix, [&](const json::object& cell) {
    if (run.options.output == Output::json) {
      run.streams.out << json::serialize(cell) << "\n";
    } else if (run.options.output == Output::raw) {
      run.streams.out << bytes_in(cell, "value");
    } else {
      run.streams.out << bytes_in(cell, "key") << "\t" << bytes_in(cell, "value") << "\n";
    }
  });
}

// In parts, since a node erases so many at once (core/kv/transaction.hpp).
int delete_prefix(ClientRun& run, const std::string& prefix) {
  constexpr std::int64_t keys_a_part = 10'000;
  const std::string query =
      "prefix=" + percent_encode(prefix) + "&limit=" + std::to_string(keys_a_part);
  std::int64_t deleted = 0;
  for (std::int64_t part = keys_a_part; part == keys_a_part; deleted += part) {
    const std::optional<HttpResponse> response =
        answer_of(run, run.caller.ask("DELETE", "/v1/kv", query, "", Effect::write_once));
    if (!response) {
      return client_exit_unreachable;
    }
    boost::system::error_code failure;
    const json::value body = json::parse(response->body, failure);
    const json::value* count = !failure && is_success(*response)
                                   ? body.find_pointer("/results/0/deleted", failure)
                                   : nullptr;
    if (count == nullptr || !count->is_int64()) {
      return refuse(run, *response);
    }
    part = count->get_int64();
  }
  if (run.options.output == Output::json) {
    run.streams.out << "{\"deleted\":" << deleted << "}\n";
  } else if (run.options.output == Output::text) {
    run.streams.out << deleted << " deleted\n";
  }
  return deleted == 0 ? tell_of_pattern(run, prefix) : 0;
}

int run_transaction(ClientRun& run) {
  if (run.operands.size() > 1 || (run.operands.empty() && !run.streams.in_brings_data)) {
    throw BadUsage("txn reads a transaction from a file or standard input: txn @change.json");
  }
  const std::string body = read_word(run, run.operands.empty() ? "-" : run.operands.front());
  const std::optional<HttpResponse> response =
      answer_of(run, run.caller.ask("POST", "/v1/txn", "", body, Effect::write_once));
  if (!response) {
    return client_exit_unreachable;
  }
  if (!is_success(*response)) {
    return refuse(run, *response);
  }
  run.streams.out << response->body;
  return response->body.starts_with("{\"succeeded\":true") ? 0 : client_exit_negative;
}

int compact_history(ClientRun& run) {
  const std::vector<std::string>& words = run.operands;
  const bool is_number = !words.empty() && !words.front().empty() &&
                         words.front().find_first_not_of("0123456789") == std::string::npos;
  if (words.size() > 1 || (!words.empty() && !is_number)) {
    throw BadUsage("compact takes at most one argument, the oldest revision to keep: compact 4711");
  }
  return report_write(run,
                      run.caller.ask("POST",
                                     "/v1/compact",
                                     words.empty() ? "" : "revision=" + words.front(),
                                     "",
                                     Effect::write));
}

}  // namespace graftd
