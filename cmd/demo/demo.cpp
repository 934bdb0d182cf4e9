#include "cmd/demo/demo.hpp"

#include "cmd/chaos/chaos.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/chaos/system_host.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/vizor/replay_process.hpp"
#include "cmd/vizor/ui_commands.hpp"
#include "cmd/vizor/vizor_log.hpp"
#include "net/auth/password_hash.hpp"
#include "net/loop/thread.hpp"

#include <fmt/format.h>

#include <fstream>

namespace graftd::demo {
namespace {

// The machine as the demo's web UI uses it. Every local user can send commands to that web UI, and
// can listen at the address of a killed node.
class DemoHost : public chaos::SystemHost {
 public:
  explicit DemoHost(Nodes& nodes) : SystemHost(chaos::call_http), nodes_(nodes) {}

  chaos::HttpResponse send_http(const chaos::HttpRequest& request) override {
    if (nodes_.has_exited(request.address)) {
      return {.body = fmt::format("the node at {} has exited", to_string(request.address)),
              .is_refused = true};
    }
    return SystemHost::send_http(request);
  }

  bool send_signal(const chaos::Process& process, int signal_number) override {
    if (!nodes_.send_signal(static_cast<pid_t>(process.pid), signal_number)) {
      throw chaos::Error(
          chaos::ExitCode::no_privilege,
          fmt::format("process {} was not signaled, because it is not a running node that the demo "
                      "started; to signal another node, run `graftd chaos` in a shell",
                      process.pid));
    }
    return true;
  }

 private:
  Nodes& nodes_;
};

std::string choose_token(const Options& options) {
  const bool is_exposed = options.address && !cli::is_loopback_host(options.address->host);
  return is_exposed ? net::random_secret() : "";
}

// A program learns the ports from its environment, so it leaves the usual ones to people.
std::unique_ptr<Demo> open_demo(const Options& options) {
  try {
    return std::make_unique<Demo>(options, options.has_program ? Ports::any : Ports::usual);
  } catch (const std::runtime_error&) {
    return std::make_unique<Demo>(options, Ports::any);  // Any other problem recurs here.
  }
}

}  // namespace

Demo::Demo(const Options& options, Ports ports)
    : options_(options),
      token_(choose_token(options)),
      nodes_(options.nodes, ports),
      server_(loop_, server_options(ports)) {
  server_.listen();
  url_ = "http://" + to_string(server_.local_address());
}

std::string Demo::link() const { return url_ + (needs_token() ? "/#token=" + token_ : "/"); }

Demo::~Demo() { stop(); }

// The nodes stop first, which ends the requests for which the server's threads may be waiting.
void Demo::stop() {
  nodes_.stop();
  loop_.stop();
  if (server_thread_.joinable()) {
    server_thread_.join();
  }
}

std::optional<std::filesystem::path> Demo::stop_and_keep_evidence() {
  // Nodes send their events in batches, and vizor holds them back until it can order them.
  constexpr std::chrono::milliseconds delivery_time{500};
  std::this_thread::sleep_for(delivery_time);
  stop();
  nodes_.keep_logs();
  const std::filesystem::path path = nodes_.directory() / "events.ndjson";
  std::ofstream file(path);
  server_.write_recording(file);
  file.close();
  return file ? std::optional(path) : std::nullopt;
}

void Demo::start() {
  const char* preset = options_.slow_motion ? "slow-motion" : "normal";
  std::vector<std::string> flags = {"-chaos", "-trace", "full", "-preset", preset, "-vizor", url_};
  if (options_.has_program) {
    flags.insert(flags.end(), {"-access-rules", "etcd"});
  }
  nodes_.start(std::move(flags));
  server_thread_ = net::start_background_thread("graftd-vizor", [this] { loop_.run(); });
}

viz::server::Options Demo::server_options(Ports ports) {
  viz::server::Options server;
  if (options_.address) {
    server.host = options_.address->host;
    server.port = options_.address->port;
  } else if (ports == Ports::any) {
    server.port = 0;
  }
  server.startup_token = token_;
  server.assets_directory = options_.assets_directory;
  server.open_files_max = cli::raise_open_file_limit();
  server.logger = vizor::log_vizor_notice;
  server.cluster.find_local_nodes = [this] { return nodes_.endpoints(); };
  server.allows_writes = true;
  server.is_demo = true;
  server.on_event = options_.on_event;
  server.replay_scenario = vizor::replay_in_child;
  server.run_command = [this](const viz::server::CommandLine& line,
                              const std::vector<HostPort>& endpoints) {
    if (line.at(1) == "restart") {
      return restart(line.at(2));
    }
    DemoHost host(nodes_);
    return vizor::run_ui_command(line, endpoints, url_, host);
  };
  return server;
}

viz::server::CommandResult Demo::restart(const std::string& name) {
  viz::server::CommandResult result{
      .command = chaos::to_shell({.argv = {"graftd", "chaos", "restart", name}})};
  try {
    const pid_t pid = nodes_.restart(name);
    result.output = fmt::format("process fault ended: restarted {} (process {})", name, pid);
  } catch (const chaos::Error& error) {
    result.exit_code = static_cast<int>(error.exit_code());
    result.output = error.what();
  } catch (const std::runtime_error& error) {
    result.exit_code = 1;
    result.output = error.what();
  }
  return result;
}

std::expected<ReadyDemo, int> start_demo(const Options& options, const Signals& signals) {
  constexpr auto start_timeout = std::chrono::seconds(120);
  std::unique_ptr<Demo> demo = open_demo(options);
  demo->start();
  const auto deadline = std::chrono::steady_clock::now() + start_timeout;
  std::optional<std::string> leader;
  while (!leader) {
    if (const std::optional<siginfo_t> stop = signals.wait(std::chrono::milliseconds(20))) {
      return std::unexpected(stop->si_signo);
    }
    if (const std::string failures = demo->nodes().reap(); !failures.empty()) {
      throw std::runtime_error("the cluster did not start: " + failures);
    }
    if (std::chrono::steady_clock::now() >= deadline) {
      throw std::runtime_error(
          fmt::format("the nodes did not form a cluster within two minutes; check that {} has 100 "
                      "MiB free (TMPDIR selects another directory), and that no firewall blocks "
                      "127.0.0.1",
                      demo->nodes().directory().parent_path().string()));
    }
    leader = demo->nodes().settled_leader();
  }
  return ReadyDemo{std::move(demo), *leader};
}

}  // namespace graftd::demo
