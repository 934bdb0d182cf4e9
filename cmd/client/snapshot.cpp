#include "cmd/cli/cluster/cluster_client.hpp"
#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/text/json_writer.hpp"
#include "core/time/time_format.hpp"
#include "net/encoding/json_text.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"
#include "store/etcd/snapshot_file.hpp"
#include "store/files/private_file.hpp"
#include "store/input_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <expected>
#include <optional>
#include <ostream>
#include <stdexcept>

// The subcommand snapshot, which saves and inspects backups.

namespace graftd::client {
namespace {

using store::etcd::SnapshotFile;

void print_backup_summary(Context& context,
                          const std::string& path,
                          const store::etcd::Summary& summary) {
  const auto seconds = static_cast<std::int64_t>(summary.time_us / 1'000'000);
  const std::string time = format_rfc3339(seconds);
  if (context.options.output == OutputFormat::json) {
    const boost::json::object line{{"cluster", summary.cluster.text},
                                   {"revision", summary.revisions.current.value},
                                   {"keys", summary.key_count},
                                   {"time", time}};
    context.streams.out << net::to_json_text(line) << "\n";
  } else {
    context.streams.out << path << " has " << summary.key_count
                        << (summary.key_count == 1 ? " key" : " keys") << " at revision "
                        << summary.revisions.current.value << " of cluster "
                        << escape_controls(summary.cluster.text)
                        << (seconds == 0 ? "" : ", saved at " + time) << "\n";
  }
}

// A connection to the member that is to send the backup.
struct Source {
  HostPort endpoint;
  // A load balancer could lead a second connection to another member.
  std::optional<http::Client> connection;
};

// Connects `source` to the first of `endpoints` that completes a linearizable read, or with -local
// to the first that responds. A member without a leader would send its stale data.
cli::CallResult find_source(const Options& options,
                            const std::vector<HostPort>& endpoints,
                            Source& source) {
  cli::ClientEnv env = cli::default_client_env();
  env.call = [&](const HostPort& endpoint, const http::Request& request, Duration timeout) {
    source.endpoint = endpoint;
    source.connection =
        cli::make_node_client(endpoint, std::min<Duration>(timeout, std::chrono::seconds(1)));
    return source.connection->call(request, timeout);
  };
  return cli::ClusterClient(endpoints, options.timeout, std::move(env))
      .call("GET",
            options.local ? "/livez" : "/v1/kv/graftd-backup-probe",
            "",
            "",
            cli::RequestKind::read);
}

// Replaces the file at `path` with a complete and valid backup, or returns why there is none.
std::expected<store::etcd::Summary, std::string> download(const HostPort& endpoint,
                                                          http::Client& connection,
                                                          const std::string& path) {
  http::Request request;
  request.method = "GET";
  request.target = "/v1/snapshot";
  store::PrivateFileWriter file(path);
  const cli::HttpResult result =
      connection.stream(request, std::chrono::seconds(30), [&](std::string_view bytes) {
        file.write(bytes);
        return true;
      });
  if (!result.has_value() || result->status != 200 || !http::is_from_node(*result)) {
    return std::unexpected(cli::describe_failure(endpoint, result));
  }
  try {
    const store::InputFile saved(file.flush());
    const SnapshotFile snapshot(saved.bytes(), SnapshotFile::Checksum::require);
    file.commit();
    return snapshot.summary();
  } catch (const store::etcd::CorruptFileError& error) {
    return std::unexpected(
        fmt::format("{}: the backup is invalid: {}", to_string(endpoint), error.what()));
  }
}

// Saves a backup from the first endpoint that is up to date and delivers one.
int save_snapshot(Context& context, const std::string& path) {
  std::string errors;
  for (std::vector<HostPort> remaining = context.cluster.endpoints(); !remaining.empty();) {
    Source source;
    const cli::CallResult read = find_source(context.options, remaining, source);
    if (!read) {
      errors += "\n  " + read.error().message;
      if (!context.options.local) {
        errors +=
            "\nNo member confirmed that it has the latest writes. To save a member's data as it "
            "is, which may be stale, add -local.";
      }
      break;
    }
    const http::Response& response = *read;
    const auto saved = is_success(response) || response.status == status_not_found
                           ? download(source.endpoint, source.connection.value(), path)
                           : std::unexpected(cli::describe_failure(source.endpoint, response));
    if (saved) {
      print_backup_summary(context, path, *saved);
      return 0;
    }
    errors += "\n  " + saved.error();
    std::erase(remaining, source.endpoint);
  }
  context.streams.err << "graftd client: backup failed:" << errors << "\n";
  return exit_unavailable;
}

int inspect_snapshot(Context& context, const std::string& path) {
  const store::InputFile file(path);
  try {
    print_backup_summary(
        context, path, SnapshotFile(file.bytes(), SnapshotFile::Checksum::require).summary());
    return 0;
  } catch (const store::etcd::CorruptFileError& error) {
    context.streams.err << "graftd client: " << path << " is not a valid backup: " << error.what()
                        << "\n";
    return exit_failure;
  }
}

}  // namespace

int run_snapshot(Context& context) {
  if (context.operands.size() != 2) {
    throw cli::UsageError("snapshot takes save FILE or inspect FILE: snapshot save store.backup");
  }
  if (context.options.local && context.operands[0] != "save") {
    throw cli::UsageError("-local applies only to snapshot save");
  }
  return context.operands[0] == "save" ? save_snapshot(context, context.operands[1])
                                       : inspect_snapshot(context, context.operands[1]);
}

}  // namespace graftd::client
