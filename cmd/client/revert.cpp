#include "cmd/cli/usage_error.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/ascii.hpp"
#include "core/json_writer.hpp"
#include "core/kv/inspection.hpp"
#include "core/time_format.hpp"
#include "net/base64.hpp"

#include <boost/json.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <istream>
#include <map>
#include <ostream>
#include <span>
#include <stdexcept>
#include <utility>

// The subcommand revert. It compares the past with the present, shows the difference, and writes it
// in transactions that require each key to be as the preview saw it. It keeps no state, so a second
// run finds and writes what an interrupted one has left. A key with a lease stands for a live
// client, such as the holder of a lock, so it is left alone unless the operator asks.

namespace graftd::client {
namespace {

namespace json = boost::json;

// One key that differs between the past and the present.
struct Difference {
  std::string key{};
  std::optional<std::string> value{};  // In the past; nullopt if the key did not exist.
  std::uint64_t lease = 0;             // In the past.
  std::uint64_t mod_revision = 0;      // In the preview; 0 if the key did not exist.
  std::string skipped{};               // Why the key is not written; empty if it is.

  std::string_view action() const {
    return !skipped.empty() ? "skip" : !value ? "delete" : mod_revision == 0 ? "restore" : "change";
  }
};

constexpr std::size_t batch_keys_max = 64;
constexpr std::string_view lease_gone_reason = "its lease is gone";
constexpr std::string_view backup_advice =
    "A compaction of the history, which these writes can cause too, discards that revision. To be "
    "able to\ncontinue after one, first run `graftd client snapshot save FILE`, and add -from "
    "FILE.\n";

class Revert {
 public:
  explicit Revert(Context& context) : context_(context), options_(context.options) {
    std::vector<std::string> sorted = context.operands;
    std::ranges::sort(sorted);
    for (std::string& prefix : sorted) {
      if (prefixes_.empty() || !prefix.starts_with(prefixes_.back())) {
        prefixes_.push_back(std::move(prefix));
      }
    }
  }

  int run() {
    if (!(options_.backup_file.empty() ? read_history() : read_backup()) ||
        !compare_with_present() || (options_.reverts_leased && !check_leases())) {
      return report_failure(context_, *failure_);
    }
    if (options_.at_time && revision_ == Revision{1}) {
      throw std::runtime_error(fmt::format(
          "the store's first write was after {}; check the date and the time zone, or pass -to 1 "
          "to delete all of these keys",
          format_rfc3339_us(*options_.at_time)));
    }
    print_preview();
    std::erase_if(plan_, [](const Difference& difference) { return !difference.skipped.empty(); });
    if (plan_.size() > batch_keys_max && options_.backup_file.empty()) {
      messages() << backup_advice;
    }
    if (plan_.empty() || !is_confirmed()) {
      return plan_.empty() ? 0 : exit_failure;
    }
    write_all();
    return print_result();
  }

 private:
  // The steps that return a bool return false after a failed request, which is in failure_.
  bool list(KeyQuery& query, const std::function<void(const json::object&)>& on_key) {
    for (const std::string& prefix : prefixes_) {
      query.prefix = prefix;
      const KeyListing listing = for_each_key(context_.cluster, query, on_key);
      if (const auto* failure = std::get_if<cli::CallResult>(&listing)) {
        failure_ = *failure;
        return false;
      }
      query.revision = std::to_string(std::get<Revision>(listing).value);
    }
    return true;
  }

  bool read_history() {
    KeyQuery query{.prefix = "", .revision = options_.revision, .at_time = options_.at_time};
    const bool has_listed = list(query, [this](const json::object& entry) {
      past_[bytes_field(entry, "key")] = {.value = bytes_field(entry, "value"),
                                          .lease = number_field(entry, "lease")};
    });
    revision_ = {std::strtoull(query.revision.c_str(), nullptr, 10)};
    return has_listed;
  }

  bool read_backup() {
    const kv::StateMachine store = load_backup(options_.backup_file);
    const auto [current, compacted] = store.revisions();
    revision_ = options_.revision.empty()
                    ? current
                    : Revision{std::strtoull(options_.revision.c_str(), nullptr, 10)};
    if (options_.at_time) {
      const auto found = kv::find_revision_at(store, *options_.at_time);
      if (const auto* error = std::get_if<kv::Error>(&found)) {
        throw std::runtime_error(fmt::format("{}: {}", options_.backup_file, error->message));
      }
      revision_ = std::get<Revision>(found);
    }
    if (revision_ > current || revision_ < std::max(compacted, Revision{1})) {
      throw std::runtime_error(fmt::format("{} has only the revisions {} to {}",
                                           options_.backup_file,
                                           std::max(compacted, Revision{1}).value,
                                           current.value));
    }
    kv::WorkBudget unlimited;
    for (const std::string& prefix : prefixes_) {
      const kv::KeyRange range = kv::prefix_range(prefix);
      kv::KeyScan(range, {revision_})
          .advance(store, unlimited, [this](std::string_view key, const kv::VersionedValue& old) {
            past_[std::string(key)] = {.value = std::string(old.value.view()),
                                       .lease = old.metadata.lease.value};
            return true;
          });
    }
    return true;
  }

  bool compare_with_present() {
    KeyQuery query;
    const bool has_listed = list(query, [this](const json::object& entry) {
      const auto found = past_.try_emplace(bytes_field(entry, "key")).first;
      Difference& past = found->second;
      past.mod_revision = number_field(entry, "mod_revision");
      if (past.value == bytes_field(entry, "value") && past.lease == number_field(entry, "lease")) {
        past_.erase(found);
      } else if (!options_.reverts_leased && number_field(entry, "lease") != 0) {
        past.skipped = "it has a lease";
      }
    });
    for (auto& [key, difference] : std::exchange(past_, {})) {
      if (!options_.reverts_leased && difference.lease != 0 && difference.skipped.empty()) {
        difference.skipped = "it had a lease";
      }
      plan_.emplace_back(std::move(difference)).key = key;
    }
    return has_listed;
  }

  // If the user may not inspect a lease, the write finds out whether it exists.
  bool check_leases() {
    std::map<std::uint64_t, bool> is_gone = {{0, false}};
    for (Difference& difference : plan_) {
      if (!is_gone.contains(difference.lease)) {
        const cli::CallResult result = context_.cluster.call(
            "GET", fmt::format("/v1/leases/{}", difference.lease), "", "", cli::RequestKind::read);
        const auto* response = std::get_if<http::Response>(&result);
        if (response == nullptr) {
          failure_ = result;
          return false;
        }
        is_gone[difference.lease] = response->status == status_not_found;
      }
      difference.skipped = is_gone[difference.lease] ? lease_gone_reason : "";
    }
    return true;
  }

  void print(const Difference& difference) const {
    if (options_.output == OutputFormat::json) {
      const bool is_text = to_valid_utf8(difference.key) == difference.key;
      json::object line{{"action", difference.action()},
                        {is_text ? "key" : "key_base64",
                         is_text ? difference.key : net::encode_base64(difference.key)}};
      if (!difference.skipped.empty()) {
        line["reason"] = difference.skipped;
      }
      context_.streams.out << json::serialize(line) << "\n";
    } else {
      context_.streams.out << fmt::format(
          "{:<8} {}{}\n",
          difference.action(),
          escape_controls(difference.key),
          difference.skipped.empty() ? "" : " (" + difference.skipped + ")");
    }
  }

  // With -o json, standard output has only JSON.
  std::ostream& messages() const {
    return options_.output == OutputFormat::json ? context_.streams.err : context_.streams.out;
  }

  void print_preview() const {
    std::map<std::string_view, std::size_t> counts;
    for (const Difference& difference : plan_) {
      print(difference);
      ++counts[difference.action()];
    }
    const std::string source =
        fmt::format("revision {}{}",
                    revision_.value,
                    options_.backup_file.empty() ? "" : " of " + options_.backup_file);
    messages() << (plan_.empty()
                       ? fmt::format("Nothing differs from {}.\n", source)
                       : fmt::format(
                             "Back to {}: {} to restore, {} to change, {} to delete, {} to skip.\n",
                             source,
                             counts["restore"],
                             counts["change"],
                             counts["delete"],
                             counts["skip"]));
    if (counts["skip"] > 0 && !options_.reverts_leased) {
      messages() << "-leased also reverts keys with a lease, which can give a lock two holders.\n";
    }
  }

  bool is_confirmed() const {
    if (options_.is_confirmed) {
      return true;
    }
    context_.streams.out.flush();
    context_.streams.err << "Make these changes? [y/N] " << std::flush;
    std::string answer;
    context_.streams.in >> answer;
    answer = to_lower(answer);
    if (answer != "y" && answer != "yes") {
      context_.streams.err << (answer.empty() ? "\n" : "")
                           << "Nothing was written; -yes skips the question.\n";
    }
    return answer == "y" || answer == "yes";
  }

  void write_all() {
    constexpr std::size_t batch_bytes_max = 512 << 10;
    for (std::span<Difference> rest = plan_; !rest.empty() && !failure_;) {
      std::size_t count = 0;
      for (std::size_t bytes = 0;
           count < std::min(rest.size(), batch_keys_max) && bytes < batch_bytes_max;
           ++count) {
        bytes += rest[count].key.size() + (rest[count].value ? rest[count].value->size() : 0);
      }
      write(rest.first(count));
      rest = rest.subspan(count);
    }
  }

  static std::string encode_transaction(std::span<const Difference> batch) {
    json::array conditions;
    json::array operations;
    for (const Difference& difference : batch) {
      const std::string key = net::encode_base64(difference.key);
      conditions.push_back(
          json::object{{"key_base64", key}, {"mod_revision", difference.mod_revision}});
      operations.push_back(
          difference.value ? json::object{{"put_base64", key},
                                          {"value_base64", net::encode_base64(*difference.value)},
                                          {"lease", difference.lease}}
                           : json::object{{"delete_base64", key}});
    }
    return json::serialize(
        json::object{{"if", std::move(conditions)}, {"then", std::move(operations)}});
  }

  // A batch that fails because of one key or its size is split, until that key stands alone.
  void write(std::span<Difference> batch) {
    const cli::CallResult result = context_.cluster.call(
        "POST", "/v1/txn", "", encode_transaction(batch), cli::RequestKind::idempotent_write);
    const auto* response = std::get_if<http::Response>(&result);
    constexpr std::array<unsigned, 5> statuses_of_keys = {200, 400, 403, 404, 413};
    if (response == nullptr || std::ranges::count(statuses_of_keys, response->status) == 0) {
      failure_ = result;
    } else if (response->body.starts_with("{\"succeeded\":true")) {
      written_ += batch.size();
    } else if (batch.size() > 1) {
      write(batch.first(batch.size() / 2));
      if (!failure_) {
        write(batch.subspan(batch.size() / 2));
      }
    } else {
      batch.front().skipped = is_success(*response) ? "it has changed since the preview"
                              : response->status == status_not_found
                                  ? std::string(lease_gone_reason)
                                  : cli::error_message(*response);
      print(batch.front());
    }
  }

  int print_result() {
    messages() << fmt::format("Reverted {} of {} keys.\n", written_, plan_.size());
    if (!failure_) {
      return written_ == plan_.size() ? 0 : exit_failure;
    }
    const int exit_code = report_failure(context_, *failure_);
    context_.streams.err << fmt::format(
        "graftd client: to revert the rest, run the command again with -to {}\n", revision_.value);
    context_.streams.err << (options_.backup_file.empty() ? backup_advice : "");
    return exit_code;
  }

  Context& context_;
  const Options& options_;
  std::vector<std::string> prefixes_;  // None of them begins with another.
  Revision revision_;                  // The one to return to.
  std::map<std::string, Difference> past_;
  std::vector<Difference> plan_;  // In key order.
  std::size_t written_ = 0;
  std::optional<cli::CallResult> failure_;
};

}  // namespace

int run_revert(Context& context) {
  const Options& options = context.options;
  if (context.operands.empty() ||
      (options.revision.empty() && !options.at_time && options.backup_file.empty())) {
    throw cli::UsageError(
        "revert takes one or more prefixes, and -to or -from: revert app/ -to 10m");
  }
  if (options.at_time && options.backup_file.empty() &&
      options.at_time->time_since_epoch() >
          std::chrono::system_clock::now().time_since_epoch() + std::chrono::minutes(1)) {
    throw cli::UsageError(fmt::format("-to: {} is in the future; check the date and the time zone",
                                      format_rfc3339_us(*options.at_time)));
  }
  return Revert(context).run();
}

}  // namespace graftd::client
