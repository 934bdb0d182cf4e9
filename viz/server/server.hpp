#pragma once

#include "core/types.hpp"
#include "viz/check/check_files.hpp"
#include "viz/eventlog/files.hpp"
#include "viz/eventlog/journal.hpp"
#include "viz/log_notice.hpp"
#include "viz/server/ingest_worker.hpp"
#include "viz/server/lesson_cluster.hpp"
#include "viz/server/ui_commands.hpp"
#include "viz/sources/beats_server.hpp"
#include "viz/sources/docker_collector.hpp"
#include "viz/sources/tail_collector.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace boost::asio {
class io_context;
}

namespace graftd::viz::server {

struct Options {
  std::string host = "127.0.0.1";
  std::uint16_t port = 8090;
  std::shared_ptr<tls::Certificates> certificates;  // null: no TLS
  // Serve the page from here instead of the files that were compiled in.
  std::string assets_directory;
  // Names with a dot under which browsers may reach this vizor (net/http/origin_check.hpp).
  std::vector<std::string> hosts;
  // Who may do what (viz/server/tokens.hpp); empty: everybody everything.
  std::string token_file;
  eventlog::JournalLimits journal;
  IngestQueueLimits queue;
  // Pages; the next one is told so and closed.
  std::size_t ui_clients_max = 256;
  // That this process can have open at once; HTTP clients leave some to the others.
  std::size_t open_files_max = 65536;
  // The container engine that is followed.
  std::optional<sources::DockerOptions> docker;
  std::optional<sources::BeatsOptions> beats;
  // Files whose lines are followed.
  std::vector<sources::TailTarget> tails;
  // Where what comes in is kept over restarts.
  std::optional<eventlog::EventFilesOptions> store;
  // The record beside another one, as viz/compare/comparison.hpp makes it; empty: there is none.
  std::string comparison_json;
  // How what pages command is carried out; empty: they may command nothing.
  CommandRunner run_command;
  // Which nodes they may command.
  CommandTargets command_targets;
  // Lessons, whose cluster is commanded instead; empty: there are none.
  LessonClusterFactory make_lesson_cluster;
  // Sentences for the operator.
  NoticeLogger logger = [](const LogNotice&) {};
};

// Collects events at `POST /log` and `POST /ingest`, from Beats agents, from a container engine and
// from files, keeps the record, and shows it to any number of pages at `/` and `/ws`. Runs on the
// caller's loop, which one thread runs.
class Server {
 public:
  struct Impl;

  // Reads what `options.store` holds; throws std::runtime_error that says what is wrong with it.
  Server(boost::asio::io_context& loop, Options options);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Port 0 takes a free one. Throws std::runtime_error that says where, why and what to do.
  void listen();
  std::uint16_t port() const;
  // Shows a recorded run, before listen(): the time stands still at its end.
  check::FileStats replay(std::string_view text);

  // 0 when nobody listens for Beats agents.
  std::uint16_t beats_port() const;
  // Lets requests under way finish for at most `grace`.
  void stop(Duration grace, std::function<void()> done);

 private:
  std::shared_ptr<Impl> impl_;
};

}  // namespace graftd::viz::server
