#include "cmd/cli/backup_file.hpp"
#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/usage_error.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/json_writer.hpp"
#include "core/kv/backup.hpp"
#include "core/time_format.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"

#include <fmt/core.h>

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <iostream>
#include <system_error>
#include <unistd.h>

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
                        << summary.header.cluster.text << (seconds == 0 ? "" : ", saved at " + time)
                        << "\n";
  }
}

// Writes to PATH.part, which commit() fsyncs and renames to PATH. Without commit(), the destructor
// deletes the temporary file. Throws std::runtime_error on I/O errors.
class AtomicFileWriter {
 public:
  explicit AtomicFileWriter(std::string path)
      : path_(std::move(path)),
        temp_path_(path_ + ".part"),
        file_(std::fopen(temp_path_.c_str(), "we")) {
    check(file_ != nullptr);
  }

  ~AtomicFileWriter() {
    if (file_ != nullptr) {
      std::fclose(file_);
      std::remove(temp_path_.c_str());
    }
  }

  AtomicFileWriter(const AtomicFileWriter&) = delete;
  AtomicFileWriter& operator=(const AtomicFileWriter&) = delete;

  // Calls fsync after each MiB. One large fsync at the end would stall the log of a node on the
  // same disk.
  void write(std::string_view bytes) {
    constexpr std::size_t sync_interval_bytes = std::size_t{1} << 20;
    check(std::fwrite(bytes.data(), 1, bytes.size(), file_) == bytes.size());
    unsynced_bytes_ += bytes.size();
    if (unsynced_bytes_ >= sync_interval_bytes) {
      sync();
    }
  }

  void commit() {
    sync();
    std::fclose(std::exchange(file_, nullptr));
    check(std::rename(temp_path_.c_str(), path_.c_str()) == 0);
    sync_directory();
  }

 private:
  // Makes the rename durable. Errors are ignored, because the file is complete, and a directory may
  // be write-only or on a file system that cannot fsync directories.
  void sync_directory() const {
    const std::filesystem::path directory = std::filesystem::absolute(path_).parent_path();
    const int fd = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) {
      ::fsync(fd);
      ::close(fd);
    }
  }

  void sync() {
    check(std::fflush(file_) == 0 && ::fsync(::fileno(file_)) == 0);
    unsynced_bytes_ = 0;
  }

  void check(bool ok) const {
    if (!ok) {
      throw std::runtime_error(
          fmt::format("cannot write {}: {}", temp_path_, std::generic_category().message(errno)));
    }
  }

  std::string path_;
  std::string temp_path_;
  std::FILE* file_;
  std::size_t unsynced_bytes_ = 0;
};

// Downloads a backup from the first endpoint that delivers a complete and valid one.
int save_snapshot(Context& context, const std::string& path) {
  http::Request request;
  request.method = "GET";
  request.target = "/v1/snapshot";
  std::string errors;
  for (const HostPort& endpoint : context.cluster.endpoints()) {
    AtomicFileWriter file(path);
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
