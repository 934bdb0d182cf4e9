#include "cmd/cli/backup_file.hpp"
#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/json_writer.hpp"
#include "core/kv/backup.hpp"
#include "core/time_format.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <iostream>
#include <system_error>
#include <unistd.h>

namespace graftd {
namespace {

struct Contents {
  BackupHead head;
  BackupEnd end;

  void note(const BackupPart& part) {
    if (const auto* begin = std::get_if<BackupHead>(&part)) {
      head = *begin;
    } else if (const auto* last = std::get_if<BackupEnd>(&part)) {
      end = *last;
    }
  }
};

void tell(ClientRun& run, const std::string& path, const Contents& contents) {
  const auto seconds = static_cast<std::int64_t>(contents.head.time_us / 1'000'000);
  const std::string time = format_rfc3339(seconds);
  if (run.options.output == Output::json) {
    std::string cluster;
    append_json_string(cluster, contents.head.cluster.text);  // as the file says
    run.streams.out << "{\"cluster\":" << cluster
                    << ",\"revision\":" << contents.head.revision.value
                    << ",\"keys\":" << contents.end.keys << ",\"time\":\"" << time << "\"}\n";
  } else {
    run.streams.out << path << " has " << contents.end.keys
                    << (contents.end.keys == 1 ? " key" : " keys") << " at revision "
                    << contents.head.revision.value << " of cluster " << contents.head.cluster.text
                    << (seconds == 0 ? "" : ", saved at " + time) << "\n";
  }
}

// A file beside the wanted one, which takes its place when it is whole and on the disk.
class FreshFile {
 public:
  explicit FreshFile(std::string path)
      : path_(std::move(path)), fresh_(path_ + ".part"), file_(std::fopen(fresh_.c_str(), "we")) {
    check(file_ != nullptr);
  }

  ~FreshFile() {
    if (file_ != nullptr) {
      std::fclose(file_);
      std::remove(fresh_.c_str());
    }
  }

  FreshFile(const FreshFile&) = delete;
  FreshFile& operator=(const FreshFile&) = delete;

  // In steps, each with its sync: where a node has the same disk, its log would wait for all of it.
  void write(std::string_view bytes) {
    constexpr std::size_t step = std::size_t{1} << 20;
    check(std::fwrite(bytes.data(), 1, bytes.size(), file_) == bytes.size());
    unsynced_ += bytes.size();
    if (unsynced_ >= step) {
      sync();
    }
  }

  void finish() {
    sync();
    std::fclose(std::exchange(file_, nullptr));
    check(std::rename(fresh_.c_str(), path_.c_str()) == 0);
  }

 private:
  void sync() {
    check(std::fflush(file_) == 0 && ::fsync(::fileno(file_)) == 0);
    unsynced_ = 0;
  }

  void check(bool is_done) const {
    if (!is_done) {
      throw std::runtime_error("cannot write " + fresh_ + ": " +
                               std::generic_category().message(errno));
    }
  }

  std::string path_;
  std::string fresh_;
  std::FILE* file_;
  std::size_t unsynced_ = 0;
};

int save(ClientRun& run, const std::string& path) {
  HttpRequest request;
  request.method = "GET";
  request.target = "/v1/snapshot";
  std::string said;
  for (const HostPort& endpoint : run.caller.endpoints()) {
    FreshFile file(path);
    BackupReader reader;
    Contents contents;
    BackupFlaw flaw;
    const HttpResult result =
        connection_to_node(endpoint, std::chrono::seconds(1))
            .follow(request, std::chrono::seconds(30), [&](std::string_view part) {
              flaw = reader.read(part, [&](const BackupPart& one) { contents.note(one); });
              file.write(part);
              return !flaw;
            });
    const bool is_answer = result.has_value() && result->status == 200 && is_of_node(*result);
    flaw = is_answer && !flaw ? reader.finish() : flaw;
    if (is_answer && !flaw) {
      file.finish();
      tell(run, path, contents);
      return 0;
    }
    said += "\n  " + (flaw ? to_string(endpoint) + ": " + *flaw : saying_of(endpoint, result));
  }
  run.streams.err << "graftd client: backup failed:" << said << "\n";
  return client_exit_unreachable;
}

int inspect(ClientRun& run, const std::string& path) {
  Contents contents;
  const BackupFlaw flaw = read_backup(path, [&](const BackupPart& part) { contents.note(part); });
  if (flaw) {
    run.streams.err << "graftd client: " << path << ": " << *flaw << "\n";
    return client_exit_negative;
  }
  tell(run, path, contents);
  return 0;
}

}  // namespace

int manage_snapshots(ClientRun& run) {
  if (run.operands.size() != 2) {
    throw BadUsage("snapshot takes save FILE or inspect FILE: snapshot save store.backup");
  }
  return run.operands[0] == "save" ? save(run, run.operands[1]) : inspect(run, run.operands[1]);
}

}  // namespace graftd
