#include "cmd/cli/terminal/output.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/text/byte_size.hpp"
#include "core/text/json_writer.hpp"
#include "core/time/time_format.hpp"
#include "core/time/timestamp.hpp"
#include "net/encoding/json_value.hpp"
#include "viz/keys/archive/reader.hpp"
#include "viz/keys/values/text.hpp"
#include "viz/keys/values/value.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <ostream>

// The subcommand history.

namespace graftd::client {
namespace {

namespace json = boost::json;

constexpr std::uint64_t short_page = 1000;

// Sends a read to the cluster, or to the archive that answers in its place.
cli::CallResult read_path(Context& context, const std::string& path, const std::string& query) {
  return context.cluster.call("GET",
                              path,
                              query + (context.options.local ? "&level=local" : ""),
                              "",
                              cli::RequestKind::read);
}

// The parameters of one request for changes.
struct HistoryPage {
  std::uint64_t limit = short_page;
  bool has_values = true;
  bool has_previous_values = false;
};

cli::CallResult fetch_changes(Context& context,
                              const HistoryPage& page,
                              const std::string& position) {
  std::string query = fmt::format("{}={}&limit={}",
                                  context.options.prefix ? "prefix" : "key",
                                  http::percent_encode(context.operands.front()),
                                  page.limit);
  if (!page.has_values) {
    query += "&keys";
  }
  if (page.has_previous_values) {
    query += "&previous";
  }
  return read_path(context, "/v1/history", query + position);
}

// The operations that differ between the history of a cluster and that of an archive.
class HistorySource {
 public:
  virtual ~HistorySource() = default;

  // Returns the request that follows `printed` changes, regardless of -limit.
  virtual HistoryPage next_page(std::uint64_t printed) const = 0;
  // Returns true if `change` precedes -since.
  virtual bool is_too_old(const json::object& change) const = 0;
  // Looks up the value that `change` has replaced. Returns nullopt if it is no longer known.
  virtual std::optional<std::string> fetch_previous(const json::object& change) const = 0;
  // Prints a note if the source lacks a part of the requested period.
  virtual void print_coverage(bool has_reached_limit) const = 0;
  // Returns the end of the message that no change was found.
  virtual std::string_view advice_if_empty() const = 0;
};

class ClusterHistory final : public HistorySource {
 public:
  explicit ClusterHistory(Context& context) : context_(context), options_(context.options) {}

  HistoryPage next_page(std::uint64_t /*printed*/) const override {
    return {.has_values = shows_values()};
  }

  bool is_too_old(const json::object& change) const override {
    const auto time_ns = parse_timestamp(bytes_field(change, "time")).value_or(0);
    return WallInstant(Duration(time_ns / 1000)) < options_.since.time ||
           Revision{number_field(change, "revision")} < options_.since.revision;
  }

  std::optional<std::string> fetch_previous(const json::object& change) const override {
    const cli::CallResult result =
        read_path(context_,
                  "/v1/kv/" + http::percent_encode(bytes_field(change, "key")),
                  fmt::format("revision={}", number_field(change, "revision") - 1));
    if (!result || !is_success(*result)) {
      return std::nullopt;
    }
    return result->body;
  }

  // A read at -since fails if that part of the history has been compacted.
  void print_coverage(bool has_reached_limit) const override {
    if (has_reached_limit || options_.since.is_latest()) {
      return;
    }
    const cli::CallResult result = fetch_changes(
        context_, {.limit = 1, .has_values = shows_values()}, read_parameters(options_.since));
    if (result && !is_success(*result)) {
      report_error(context_, *result);
    }
  }

  std::string_view advice_if_empty() const override {
    return "; older changes may be in an archive or a backup (-from)";
  }

 private:
  bool shows_values() const {
    return options_.output == OutputFormat::json || options_.shows_diffs || !options_.prefix;
  }

  Context& context_;
  const Options& options_;
};

class ArchiveHistory final : public HistorySource {
 public:
  explicit ArchiveHistory(Context& context) : context_(context), options_(context.options) {}

  // Pages are long, because each one may have to read a base again.
  HistoryPage next_page(std::uint64_t printed) const override {
    constexpr std::uint64_t diff_page = 5000;
    constexpr std::uint64_t long_page = 100'000;
    if (options_.shows_diffs) {
      return {.limit = diff_page, .has_previous_values = true};
    }
    if (options_.output == OutputFormat::json) {
      return {.limit = long_page};
    }
    // A value costs the decompression of its segment, so the table of one key shows only the newest
    // ones.
    if (!options_.prefix && printed < short_page) {
      return {.limit = short_page};
    }
    return {.limit = long_page, .has_values = false};
  }

  // An archive applies -since itself.
  bool is_too_old(const json::object& /*change*/) const override { return false; }

  // A page already has every previous value that the archive knows.
  std::optional<std::string> fetch_previous(const json::object& /*change*/) const override {
    return std::nullopt;
  }

  void print_coverage(bool /*has_reached_limit*/) const override {
    if (!options_.at.is_latest() || context_.archive->archive().is_backup()) {
      return;
    }
    const store::archive::ArchiveFile& end = context_.archive->archive().spans().back().back();
    context_.streams.err << fmt::format("graftd client: the archive ends at {}, revision {}\n",
                                        format_rfc3339_us(end.time),
                                        end.to.value);
  }

  std::string_view advice_if_empty() const override {
    return options_.prefix ? "" : "; for a prefix, add -prefix";
  }

 private:
  Context& context_;
  const Options& options_;
};

std::string author_of(const json::object& change) {
  if (change.contains("lease_expired")) {
    return "lease expired";
  }
  return change.contains("address") ? client_of(change).describe() : "-";
}

// Prints the changes of a source, page by page.
class History {
 public:
  History(Context& context, const HistorySource& source)
      : context_(context), options_(context.options), source_(source) {}

  int run() {
    std::string position = read_parameters(options_.at);
    while (!has_reached_limit()) {
      request_ = source_.next_page(count_);
      if (options_.limit != 0) {
        request_.limit = std::min(request_.limit, options_.limit - count_);
      }
      const cli::CallResult result = fetch_changes(context_, request_, position);
      const json::object page = parse_object(result ? &*result : nullptr);
      if (page.empty()) {
        return report_failure(context_, result);
      }
      const bool is_within_period = print_page(objects_in(page, "changes"));
      print_notes(page);
      const json::object* next = net::find_object(page, "next");
      if (!is_within_period || next == nullptr) {
        break;
      }
      position.clear();
      for (const auto& [name, value] : *next) {
        position += fmt::format("&{}={}", std::string(name), net::scalar_to_string(&value));
      }
    }
    source_.print_coverage(has_reached_limit());
    if (count_ == 0) {
      context_.streams.err << fmt::format(
          "graftd client: the history has no change to \"{}\"{}{}\n",
          escape_controls(context_.operands.front()),
          options_.since.is_latest() && options_.at.is_latest() ? "" : " in that period",
          source_.advice_if_empty());
      return exit_failure;
    }
    return 0;
  }

 private:
  bool is_json() const { return options_.output == OutputFormat::json; }

  bool has_reached_limit() const { return options_.limit != 0 && count_ >= options_.limit; }

  void print_notes(const json::object& page) {
    if (const json::array* notes = net::find_array(page, "notes")) {
      for (const json::value& note : *notes) {
        context_.streams.err << "graftd client: " << net::scalar_to_string(&note) << "\n";
      }
    }
  }

  // Returns false if the page reaches the beginning of the period.
  bool print_page(std::vector<json::object> changes) {
    const std::size_t listed = changes.size();
    const auto is_too_old = [&](const json::object& change) { return source_.is_too_old(change); };
    changes.erase(std::ranges::find_if(changes, is_too_old), changes.end());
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

  // Returns the last column of the table.
  std::string key_or_preview(const json::object& change) const {
    constexpr std::size_t preview_bytes_max = 48;
    if (options_.prefix || options_.shows_diffs) {
      return bytes_field(change, "key");
    }
    if (!request_.has_values && change.contains("size")) {
      return "(-until shows it)";
    }
    const std::string value = bytes_field(change, "value");
    if (!viz::values::is_plain_text(value)) {
      return "(binary; -diff decodes it)";
    }
    const std::string_view preview = truncate_utf8(value, preview_bytes_max);
    return std::string(preview) + (preview.size() < value.size() ? "..." : "");
  }

  cli::Row to_row(const json::object& change) const {
    std::string time = cli::field_text(change, "time");
    if (change.contains("not_before")) {
      time = bytes_field(change, "not_before") + ".." + time;
    }
    return {cli::field_text(change, "revision"),
            time,
            author_of(change),
            cli::field_text(change, "type"),
            change.contains("size") ? format_bytes(number_field(change, "size")) : "-",
            key_or_preview(change)};
  }

  // Returns the value that `change` has replaced, or nullopt if that is no longer known.
  std::optional<std::string> find_previous(const json::object& change) {
    if (number_field(change, "version") == 1 || change.contains("previous") ||
        change.contains("previous_base64")) {
      return bytes_field(change, "previous");
    }
    return source_.fetch_previous(change);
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

  Context& context_;
  const Options& options_;
  const HistorySource& source_;
  HistoryPage request_;      // The request whose changes are being printed.
  std::uint64_t count_ = 0;  // The changes that have been printed.
};

}  // namespace

int run_history(Context& context) {
  expect_operands(
      context, 1, "history takes one key, or with -prefix one prefix: history app/config");
  if (context.archive != nullptr) {
    return History(context, ArchiveHistory(context)).run();
  }
  return History(context, ClusterHistory(context)).run();
}

}  // namespace graftd::client
