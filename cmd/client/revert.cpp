#include "viz/keys/revert/revert.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/terminal/progress.hpp"
#include "cmd/client/login.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/text/json_writer.hpp"
#include "core/time/time_format.hpp"
#include "net/encoding/base64.hpp"
#include "net/loop/clock.hpp"
#include "viz/keys/archive/reader.hpp"
#include "viz/keys/revert/controllers.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <istream>
#include <ostream>
#include <stdexcept>

// The subcommand revert, which shows the plan of viz/keys/revert and asks before it writes.

namespace graftd::client {
namespace {

constexpr std::string_view backup_advice =
    "A compaction of the history, which these writes can cause too, discards that revision. To be "
    "able to\ncontinue after one, first run `graftd client snapshot save FILE`, and add -from "
    "FILE.\n";

class Revert {
 public:
  Revert(Context& context, viz::revert::Scope scope)
      : context_(context),
        options_(context.options),
        scope_(std::move(scope)),
        client_({.endpoints = options_.endpoints,
                 .certificates = cli::process_credentials().certificates,
                 .token = cli::process_credentials().token,
                 .user = options_.credentials.user,
                 .password = options_.credentials.password,
                 .timeout = options_.timeout}) {}

  int run() {
    try {
      make_plan();
      print_preview();
      std::erase_if(plan_.steps,
                    [](const viz::revert::Step& step) { return !step.skipped.empty(); });
      if (plan_.steps.size() > viz::revert::batch_keys_max && context_.archive == nullptr) {
        messages() << backup_advice;
      }
      if (!plan_.steps.empty() && confirm(context_, "Make these changes?")) {
        write();
      }
      return written_ == plan_.steps.size() && !plan_.is_incomplete ? 0 : exit_failure;
    } catch (const etcdclient::Unavailable& error) {
      print_failure(error.what());
      return exit_unavailable;
    } catch (const grpc::CallError& error) {
      print_failure(error.what());
      return exit_failure;
    }
  }

 private:
  void make_plan() {
    viz::revert::Planner planner(scope_);
    if (context_.archive != nullptr) {
      read_archive(planner);
    } else {
      revision_ = options_.at.revision ? *options_.at.revision : find_revision(*options_.at.time);
      read_keys(
          client_, scope_, revision_, [&](const std::string& key, viz::revert::Stored stored) {
            planner.add_past(key, std::move(stored));
          });
    }
    if (options_.at.time && revision_ == Revision{1}) {
      throw std::runtime_error(fmt::format(
          "the store's first write was after {}; check the date and the time zone, or pass -to 1 "
          "to delete all of these keys",
          format_rfc3339_us(*options_.at.time)));
    }
    read_keys(client_, scope_, {}, [&](const std::string& key, const viz::revert::Stored& stored) {
      planner.add_present(key, stored);
    });
    plan_ = planner.finish(viz::revert::ask(client_));
    if (context_.archive != nullptr && !context_.archive->archive().is_backup()) {
      check_origin(context_.archive->archive(), context_.archive->moment());
    }
  }

  // With -yes, the operator would read the warning about another cluster too late. After a restore,
  // the archive also has a generation of the new cluster.
  void reject_unrelated_archive(store::archive::Archive& archive, std::uint64_t cluster_id) const {
    const auto is_of_cluster = [&](const store::archive::Span& span) {
      return archive.first_header(span).cluster_id == cluster_id;
    };
    const auto loses_value = [](const viz::revert::Step& step) {
      return step.skipped.empty() && step.mod_revision != 0;
    };
    if (options_.is_confirmed && std::ranges::any_of(plan_.steps, loses_value) &&
        std::ranges::none_of(archive.spans(), is_of_cluster)) {
      throw std::runtime_error(fmt::format(
          "{} has never recorded cluster {:x}, whose existing keys would change; check -from and "
          "-endpoints, and if they are right, omit -yes and confirm the preview",
          archive.path(),
          cluster_id));
    }
  }

  // Both warnings are normal after a restore.
  void check_origin(store::archive::Archive& archive, const store::archive::Moment& moment) {
    const std::uint64_t archived = archive.first_header(*moment.span).cluster_id;
    if (!plan_.steps.empty() && archived != 0) {
      etcdserverpb::RangeRequest request;
      request.set_key(plan_.steps.front().key);
      const std::uint64_t cluster_id =
          client_.call<etcdserverpb::RangeResponse>("KV/Range", request).header().cluster_id();
      if (cluster_id != archived) {
        reject_unrelated_archive(archive, cluster_id);
        plan_.notes.insert(fmt::format(
            "WARNING: That moment is from another cluster ({:x}); check -from and -endpoints.",
            archived));
      }
    }
    if (moment.span != &archive.spans().back()) {
      plan_.notes.insert(fmt::format("That revision is from about {}, before a gap: {}.",
                                     format_rfc3339_us(moment.time),
                                     archive.describe_gap_before(*(moment.span + 1))));
    }
  }

  // Only graftd's own API knows the times of revisions.
  Revision find_revision(WallInstant time) {
    const cli::CallResult result =
        !authenticate_with_flags(context_)
            ? std::unexpected(cli::CallError{.message = "the login has failed"})
            : context_.cluster.call("GET",
                                    "/v1/kv",
                                    fmt::format("prefix={}&limit=1&keys{}",
                                                http::percent_encode(scope_.ranges().front().from),
                                                read_parameters({.time = time})),
                                    "",
                                    cli::RequestKind::read);
    if (!result) {
      throw etcdclient::Unavailable(result.error().message +
                                    "\nIf the cluster is an etcd, which records no times, give a "
                                    "revision or add -from ARCHIVE.");
    }
    const auto revision = numeric_header(*result, "x-graftd-revision");
    if (!is_success(*result) || !revision) {
      throw std::runtime_error(cli::error_message(*result));
    }
    return {*revision};
  }

  void read_archive(viz::revert::Planner& planner) {
    store::archive::Archive& archive = context_.archive->archive();
    const store::archive::Moment& moment = context_.archive->moment();
    revision_ = moment.revision;
    const store::archive::State state =
        read_state(archive, moment, [&](std::string_view key) { return scope_.covers(key); });
    std::vector<const std::string*> keys;
    std::vector<const store::archive::Version*> versions;
    for (const auto& [key, entry] : state) {
      keys.push_back(&key);
      versions.push_back(&entry.version);
    }
    for_each_value(archive, versions, [&](std::size_t i, std::string_view value) {
      planner.add_past(*keys[i], {std::string(value), versions[i]->metadata.lease.value});
    });
    context_.progress->clear();
  }

  void print(const viz::revert::Step& step) const {
    if (options_.output == OutputFormat::json) {
      const bool is_text = to_valid_utf8(step.key) == step.key;
      boost::json::object line{{"action", step.action()}};
      if (is_text) {
        line["key"] = step.key;
      } else {
        line["key_base64"] = net::encode_base64(step.key);
      }
      if (!step.skipped.empty()) {
        line["reason"] = to_valid_utf8(step.skipped);
      }
      context_.streams.out << boost::json::serialize(line) << "\n";
    } else {
      context_.streams.out << fmt::format("{:<8} {}{}\n",
                                          step.action(),
                                          escape_controls(step.key),
                                          step.skipped.empty() ? "" : " (" + step.skipped + ")");
    }
  }

  // With -o json, standard output has only JSON.
  std::ostream& messages() const {
    return options_.output == OutputFormat::json ? context_.streams.err : context_.streams.out;
  }

  void print_preview() const {
    for (const viz::revert::Step& step : plan_.steps) {
      print(step);
    }
    const std::string source = fmt::format(
        "revision {}{}", revision_.value, options_.from.empty() ? "" : " of " + options_.from);
    if (!plan_.steps.empty()) {
      messages() << fmt::format("Back to {}: {}.\n", source, plan_.summary());
    } else if (scope_.only_deleted) {
      messages() << fmt::format("No key was deleted since {}.\n", source);
    } else {
      messages() << fmt::format("Nothing differs from {}.\n", source);
    }
    for (const std::string& note : plan_.notes) {
      messages() << note << "\n";
    }
  }

  void write() {
    if (!scope_.is_forced) {
      require_stopped_controllers(client_, plan_.steps, [&](std::chrono::seconds wait) {
        messages() << fmt::format("Checking for {} s that kube-controller-manager has stopped.\n",
                                  wait.count())
                   << std::flush;
      });
    }
    is_writing_ = true;
    cli::Progress progress(context_.streams, "Writing keys");
    write_steps(client_, plan_.steps, [&](const viz::revert::Step& step) {
      if (step.skipped.empty()) {
        progress.update(++written_, plan_.steps.size());
      } else {
        progress.clear();
        print(step);
      }
    });
    progress.clear();
    print_count();
  }

  void print_count() const {
    messages() << fmt::format("Reverted {} of {} keys.\n", written_, plan_.steps.size());
  }

  void print_failure(std::string_view message) const {
    context_.streams.err << "graftd client: " << message
                         << (message.ends_with("has been compacted") && context_.archive == nullptr
                                 ? "; read it from an archive or a backup with -from\n"
                                 : "\n");
    if (is_writing_) {
      print_count();
      context_.streams.err << fmt::format(
          "graftd client: to revert the rest, run the command again with -to {}\n{}",
          revision_.value,
          context_.archive == nullptr ? backup_advice : "");
    }
  }

  Context& context_;
  const Options& options_;
  viz::revert::Scope scope_;
  etcdclient::Client client_;
  Revision revision_;  // The one to return to.
  viz::revert::Plan plan_;
  bool is_writing_ = false;
  std::size_t written_ = 0;
};

}  // namespace

int run_revert(Context& context) {
  const Options& options = context.options;
  viz::revert::Scope scope = options.scope;
  scope.operands = context.operands;
  if (scope.operands.empty() && !scope.name_space.empty()) {
    scope.operands = {"/registry/"};
  }
  if (scope.operands.empty() ||
      (options.at.is_latest() &&
       (context.archive == nullptr || !context.archive->archive().is_backup()))) {
    throw cli::UsageError(
        "revert takes one or more prefixes, and -to unless -from is a backup: revert app/ -to 10m");
  }
  if (options.at.time > net::wall_now() + std::chrono::minutes(1)) {
    throw cli::UsageError(fmt::format("-to: {} is in the future; check the date and the time zone",
                                      format_rfc3339_us(*options.at.time)));
  }
  return Revert(context, std::move(scope)).run();
}

}  // namespace graftd::client
