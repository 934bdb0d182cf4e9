#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/output.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/json_writer.hpp"
#include "core/time_format.hpp"
#include "core/timestamp.hpp"
#include "net/encoding/json_value.hpp"
#include "viz/archive/reader.hpp"
#include "viz/values/text.hpp"
#include "viz/values/value.hpp"

#include <boost/json.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <ostream>

// The subcommand history.

namespace graftd::client {
namespace {

namespace json = boost::json;

constexpr std::uint64_t short_page = 1000;

class History {
 public:
  explicit History(Context& context)
      : context_(context), options_(context.options), key_(context.operands.front()) {}

  int run() {
    std::string position = read_parameters(options_.at);
    for (bool has_more = true; has_more;) {
      const cli::CallResult result = fetch(position, page_limit());
      json::object page = parse_object(std::get_if<http::Response>(&result));
      if (page.empty()) {
        return report_failure(context_, result);
      }
      has_more = print_page(objects_in(page, "changes")) && page["next"].is_object() &&
                 (options_.limit == 0 || count_ < options_.limit);
      for (const json::value& note :
           page["notes"].is_array() ? page["notes"].get_array() : json::array()) {
        context_.streams.err << "graftd client: " << net::scalar_to_string(&note) << "\n";
      }
      position.clear();
      for (const auto& [name, value] : has_more ? page["next"].get_object() : json::object()) {
        position += fmt::format("&{}={}", std::string(name), net::scalar_to_string(&value));
      }
    }
    if (context_.archive == nullptr && (options_.limit == 0 || count_ < options_.limit)) {
      print_compaction();
    }
    if (context_.archive != nullptr && options_.at.is_latest() &&
        !context_.archive->archive().is_backup()) {
      const store::archive::ArchiveFile& end = context_.archive->archive().spans().back().back();
      context_.streams.err << fmt::format("graftd client: the archive ends at {}, revision {}\n",
                                          format_rfc3339_us(end.time),
                                          end.to.value);
    }
    if (count_ == 0) {
      context_.streams.err << fmt::format(
          "graftd client: the history has no change to \"{}\"{}{}\n",
          escape_controls(key_),
          options_.since.is_latest() && options_.at.is_latest() ? "" : " in that period",
          context_.archive == nullptr ? "; older changes may be in an archive or a backup (-from)"
          : options_.prefix           ? ""
                                      : "; for a prefix, add -prefix");
    }
    return count_ == 0 ? exit_failure : 0;
  }

 private:
  bool is_json() const { return options_.output == OutputFormat::json; }

  // A value from an archive costs the decompression of its segment, so the table of one key shows
  // only the newest ones.
  bool needs_values() const {
    return is_json() || options_.shows_diffs ||
           (!options_.prefix && (context_.archive == nullptr || count_ < short_page));
  }

  // Each page of an archive may have to read a base again.
  std::uint64_t page_limit() const {
    const std::uint64_t usual = context_.archive == nullptr    ? short_page
                                : options_.shows_diffs         ? 5000
                                : needs_values() && !is_json() ? short_page
                                                               : 100'000;
    return options_.limit == 0 ? usual : std::min(usual, options_.limit - count_);
  }

  cli::CallResult get(const std::string& path, const std::string& query) {
    return context_.cluster.call(
        "GET", path, query + (options_.local ? "&level=local" : ""), "", cli::RequestKind::read);
  }

  cli::CallResult fetch(const std::string& position, std::uint64_t limit) {
    return get("/v1/history",
               fmt::format("{}={}&limit={}{}{}{}",
                           options_.prefix ? "prefix" : "key",
                           http::percent_encode(key_),
                           limit,
                           needs_values() ? "" : "&keys",
                           options_.shows_diffs && context_.archive != nullptr ? "&previous" : "",
                           position));
  }

  // An archive applies -since itself.
  bool is_too_old(const json::object& change) const {
    const store::archive::When& since = options_.since;
    const auto time_ns = parse_timestamp(bytes_field(change, "time")).value_or(0);
    return context_.archive == nullptr &&
           (WallInstant(Duration(time_ns / 1000)) < since.time ||
            Revision{number_field(change, "revision")} < since.revision);
  }

  // Returns false if the page reaches the beginning of the period.
  bool print_page(std::vector<json::object> changes) {
    const std::size_t listed = changes.size();
    changes.erase(std::ranges::find_if(changes, [&](auto& change) { return is_too_old(change); }),
                  changes.end());
    std::vector<cli::Row> rows = {
        {"REVISION", "TIME", "AUTHOR", "CHANGE", "SIZE", options_.prefix ? "KEY" : "VALUE"}};
    for (json::object& change : changes) {
      if (options_.shows_diffs) {
        print_diff(change);
      } else if (is_json()) {
        context_.streams.out << json::serialize(change) << "\n";
      } else {
        rows.push_back(to_row(change));
      }
    }
    if (rows.size() > 1) {
      const std::string table = cli::format_table(std::move(rows));
      context_.streams.out << table.substr(count_ == 0 ? 0 : table.find('\n') + 1);
    }
    count_ += changes.size();
    return changes.size() == listed;
  }

  cli::Row to_row(const json::object& change) const {
    constexpr std::size_t preview_bytes_max = 48;
    const std::string value = bytes_field(change, "value");
    const std::string_view preview = truncate_utf8(value, preview_bytes_max);
    return {cli::field_text(change, "revision"),
            (change.contains("not_before") ? bytes_field(change, "not_before") + ".." : "") +
                cli::field_text(change, "time"),
            change.contains("lease_expired") ? "lease expired"
            : change.contains("address")     ? client_of(change).describe()
                                             : "-",
            cli::field_text(change, "type"),
            change.contains("size") ? cli::format_bytes(number_field(change, "size")) : "-",
            options_.prefix || options_.shows_diffs      ? bytes_field(change, "key")
            : !needs_values() && change.contains("size") ? "(-until shows it)"
            : !viz::values::is_plain_text(value)
                ? "(binary; -diff decodes it)"
                : std::string(preview) + (preview.size() < value.size() ? "..." : "")};
  }

  // Returns the value that `change` has replaced, or nullopt if that is no longer known.
  std::optional<std::string> find_previous(const json::object& change) {
    if (number_field(change, "version") == 1 || change.contains("previous") ||
        change.contains("previous_base64")) {
      return bytes_field(change, "previous");
    }
    if (context_.archive != nullptr) {
      return std::nullopt;
    }
    const cli::CallResult result =
        get("/v1/kv/" + http::percent_encode(bytes_field(change, "key")),
            fmt::format("revision={}", number_field(change, "revision") - 1));
    const auto* response = std::get_if<http::Response>(&result);
    return response != nullptr && is_success(*response) ? std::optional(response->body)
                                                        : std::nullopt;
  }

  void print_diff(json::object& change) {
    const std::optional<std::string> previous = find_previous(change);
    viz::values::Description diff =
        viz::values::describe(bytes_field(change, "key"), bytes_field(change, "value"), previous);
    if (is_json()) {
      change.erase("previous");
      change.erase("previous_base64");
      change["diff"] = previous ? net::to_json_array(diff.lines, net::string_value) : json::value();
      context_.streams.out << json::serialize(change) << "\n";
      return;
    }
    if (diff.is_secret && options_.prefix) {
      diff.lines = {"(a Secret; to see the change, give its key without -prefix)"};
    } else if (!previous) {
      diff.lines.insert(diff.lines.begin(), "(the previous value is not known)");
    } else if (diff.lines.empty()) {
      diff.lines = {"(no visible difference)"};
    }
    cli::Row heading = to_row(change);
    std::erase(heading, "-");
    context_.streams.out << cli::format_table({heading});
    for (const std::string& line : diff.lines) {
      context_.streams.out << "    " << escape_controls(line) << "\n";
    }
    context_.streams.out << "\n";
  }

  void print_compaction() {
    if (options_.since.is_latest()) {
      return;
    }
    const cli::CallResult result = fetch(read_parameters(options_.since), 1);
    if (const auto* response = std::get_if<http::Response>(&result);
        response != nullptr && !is_success(*response)) {
      report_error(context_, *response);
    }
  }

  Context& context_;
  const Options& options_;
  const std::string& key_;
  std::uint64_t count_ = 0;  // The changes that have been printed.
};

}  // namespace

int run_history(Context& context) {
  expect_operands(
      context, 1, "history takes one key, or with -prefix one prefix: history app/config");
  return History(context).run();
}

}  // namespace graftd::client
