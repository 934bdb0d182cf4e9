#include "cmd/cli/backup_file.hpp"
#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/private_file.hpp"
#include "cmd/cli/usage_error.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/json_writer.hpp"
#include "core/kv/backup.hpp"
#include "core/time_format.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"

#include <fmt/core.h>

#include <ostream>

// The subcommand snapshot, which saves and inspects backups.

namespace graftd::client {
namespace {

// The header and trailer of a backup, collected while its chunks are read.
struct BackupSummary {
  kv::BackupHeader header;
  kv::BackupTrailer trailer;

  void observe(const kv::BackupChunk& chunk) {
    if (const auto* header_chunk = std::get_if<kv::BackupHeader>(&chunk)) {
      header = *header_chunk;
    } else if (const auto* trailer_chunk = std::get_if<kv::BackupTrailer>(&chunk)) {
      trailer = *trailer_chunk;
    }
  }
};

void print_backup_summary(Context& context, const std::string& path, const BackupSummary& summary) {
  const auto seconds = static_cast<std::int64_t>(summary.header.time_us / 1'000'000);
  const std::string time = format_rfc3339(seconds);
  if (context.options.output == OutputFormat::json) {
    std::string cluster;
    // Escaped, because the file is untrusted.
    append_json_string(cluster, summary.header.cluster.text);
    context.streams.out << "{\"cluster\":" << cluster
                        << ",\"revision\":" << summary.header.revision.value
                        << ",\"keys\":" << summary.trailer.key_count << ",\"time\":\"" << time
                        << "\"}\n";
  } else {
    context.streams.out << path << " has " << summary.trailer.key_count
                        << (summary.trailer.key_count == 1 ? " key" : " keys") << " at revision "
                        << summary.header.revision.value << " of cluster "
                        << escape_controls(summary.header.cluster.text)
                        << (seconds == 0 ? "" : ", saved at " + time) << "\n";
  }
}

// Downloads a backup from the first endpoint that delivers a complete and valid one.
int save_snapshot(Context& context, const std::string& path) {
  http::Request request;
  request.method = "GET";
  request.target = "/v1/snapshot";
  std::string errors;
  for (const HostPort& endpoint : context.cluster.endpoints()) {
    cli::PrivateFileWriter file(path);
    kv::BackupReader reader;
    BackupSummary summary;
    kv::BackupError error;
    const cli::HttpResult result =
        cli::make_node_client(endpoint, std::chrono::seconds(1))
            .stream(request, std::chrono::seconds(30), [&](std::string_view bytes) {
              error =
                  reader.feed(bytes, [&](const kv::BackupChunk& chunk) { summary.observe(chunk); });
              file.write(bytes);
              return !error;
            });
    const bool is_ok = result.has_value() && result->status == 200 && http::is_from_node(*result);
    error = is_ok && !error ? reader.finish() : error;
    if (is_ok && !error) {
      file.commit();
      print_backup_summary(context, path, summary);
      return 0;
    }
    errors += "\n  " + (error ? fmt::format("{}: {}", to_string(endpoint), *error)
                              : cli::describe_failure(endpoint, result));
  }
  context.streams.err << "graftd client: backup failed:" << errors << "\n";
  return exit_unavailable;
}

int inspect_snapshot(Context& context, const std::string& path) {
  BackupSummary summary;
  const kv::BackupError error =
      cli::read_backup(path, [&](const kv::BackupChunk& chunk) { summary.observe(chunk); });
  if (error) {
    context.streams.err << "graftd client: " << path << ": " << *error << "\n";
    return exit_failure;
  }
  print_backup_summary(context, path, summary);
  return 0;
}

}  // namespace

int run_snapshot(Context& context) {
  if (context.operands.size() != 2) {
    throw cli::UsageError("snapshot takes save FILE or inspect FILE: snapshot save store.backup");
  }
  return context.operands[0] == "save" ? save_snapshot(context, context.operands[1])
                                       : inspect_snapshot(context, context.operands[1]);
}

}  // namespace graftd::client
