#include "cmd/demo/nodes.hpp"

#include "cmd/chaos/host.hpp"
#include "cmd/cli/parsing/environment.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/system/subprocess.hpp"
#include "net/encoding/json_value.hpp"
#include "net/http/client.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <deque>
#include <fcntl.h>
#include <fstream>
#include <functional>
#include <map>
#include <set>
#include <sys/wait.h>
#include <system_error>
#include <thread>
#include <unistd.h>

namespace graftd::demo {
namespace {

constexpr std::size_t usual_client_port = 11000;
constexpr std::size_t usual_peer_port = 12000;
// A killed process that was writing to disk takes a moment to exit.
constexpr Duration exit_timeout = std::chrono::seconds(2);
constexpr Duration restart_timeout = std::chrono::seconds(60);

ReservedPort reserve(Ports ports, std::size_t usual_port) {
  return ReservedPort(static_cast<std::uint16_t>(ports == Ports::usual ? usual_port : 0));
}

std::filesystem::path make_temporary_directory() {
  const std::string parent = cli::process_environment("TMPDIR").value_or("");
  std::string path =
      std::filesystem::absolute(parent.empty() ? "/tmp" : parent) / "graftd-demo-XXXXXX";
  if (::mkdtemp(path.data()) == nullptr) {
    throw std::system_error(
        errno,
        std::generic_category(),
        fmt::format("cannot create {} (set TMPDIR to another directory)", path));
  }
  return path;
}

// A node inherits what the executable needs in order to run, and nothing that configures a node.
bool is_passed_to_nodes(std::string_view variable) {
  return variable == "LD_LIBRARY_PATH" || variable == "TMPDIR" || variable.ends_with("SAN_OPTIONS");
}

// Returns the response to GET /v1/status, with the status 0 if there is none.
http::Response request_status(const HostPort& address) {
  constexpr Duration timeout = std::chrono::seconds(1);
  const auto response =
      http::Client(address, timeout).call({.method = "GET", .target = "/v1/status"}, timeout);
  return response ? *response : http::Response{.status = 0};
}

boost::json::object parse_status(const http::Response& response) {
  const auto body = net::parse_json(response.body, {});
  return body && body->is_object() ? body->get_object() : boost::json::object();
}

// The demo has no credentials, but a node that demands them has opened its store too.
bool has_started(const HostPort& address) {
  constexpr unsigned unauthorized = 401;
  const http::Response response = request_status(address);
  return response.status == unauthorized || parse_status(response).contains("id");
}

// Polls `condition` until it holds or `timeout` has passed, and returns whether it holds.
bool wait_until(Duration timeout, const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!condition()) {
    if (std::chrono::steady_clock::now() >= deadline) {
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return true;
}

}  // namespace

const std::filesystem::path& own_executable() {
  // The link is read once, because it changes when a new build replaces the file.
  static const std::filesystem::path path = std::filesystem::read_symlink("/proc/self/exe");
  return path;
}

Nodes::Nodes(std::size_t count, Ports ports) {
  // The node whose client address sorts first creates the cluster, and is its first leader.
  std::map<std::string, ReservedPort> clients;
  for (std::size_t i = 0; i < count; ++i) {
    ReservedPort port = reserve(ports, usual_client_port + i);
    const std::string address = to_string(port.address());
    clients.emplace(address, std::move(port));
  }
  for (auto& [address, client] : clients) {
    const std::size_t i = nodes_.size();
    nodes_.push_back({.name = fmt::format("node{}", i),
                      .client = std::move(client),
                      .peer = reserve(ports, usual_peer_port + i)});
  }
  directory_ = make_temporary_directory();
}

Nodes::~Nodes() {
  stop();
  std::error_code ignored;
  if (!keeps_logs_) {
    std::filesystem::remove_all(directory_, ignored);
    return;
  }
  for (const Node& node : nodes_) {
    std::filesystem::remove_all(directory_ / node.name, ignored);
  }
}

std::vector<HostPort> Nodes::endpoints() const {
  std::vector<HostPort> addresses;
  addresses.reserve(nodes_.size());
  for (const Node& node : nodes_) {
    addresses.push_back(node.client.address());
  }
  return addresses;
}

std::filesystem::path Nodes::log_path(const Node& node) const {
  return directory_ / (node.name + ".log");
}

std::string Nodes::log_tail(const Node& node) const {
  constexpr std::size_t lines_max = 3;
  std::deque<std::string> lines;
  std::ifstream log(log_path(node));
  for (std::string line; std::getline(log, line);) {
    lines.push_back(line);
    if (lines.size() > lines_max) {
      lines.pop_front();
    }
  }
  return fmt::format("its log ends with:\n  {}", fmt::join(lines, "\n  "));
}

void Nodes::spawn(Node& node) {
  std::vector<std::string> argv = {own_executable(), "node"};
  argv.insert(argv.end(), {"-id", node.name});
  argv.insert(argv.end(), {"-haddr", to_string(node.client.address())});
  argv.insert(argv.end(), {"-raddr", to_string(node.peer.address())});
  argv.insert(argv.end(), {"-peers", cli::format_endpoints(endpoints())});
  argv.insert(argv.end(), flags_->begin(), flags_->end());
  argv.push_back(directory_ / node.name);
  const int log = ::open(log_path(node).c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (log < 0) {
    throw std::system_error(
        errno, std::generic_category(), "cannot open " + log_path(node).string());
  }
  // Ctrl-C does not reach a group of its own, so the user's program can clean up in the cluster.
  const pid_t pid = cli::spawn_program({.argv = argv,
                                        .inherits = is_passed_to_nodes,
                                        .output_fd = log,
                                        .new_process_group = true,
                                        .parent_death_signal = SIGKILL});
  ::close(log);
  if (pid < 0) {
    throw std::runtime_error(fmt::format("cannot start {} from {}", node.name, argv.front()));
  }
  node.pid = pid;
}

void Nodes::start(std::vector<std::string> flags) {
  const std::scoped_lock lock(mutex_);
  flags_ = std::move(flags);
  for (Node& node : nodes_) {
    spawn(node);
  }
}

pid_t Nodes::restart(const std::string& name) {
  using chaos::Error;
  using chaos::ExitCode;
  const auto node = std::ranges::find(nodes_, name, &Node::name);
  if (node == nodes_.end()) {
    throw Error(
        ExitCode::not_found,
        fmt::format("there is no node \"{}\"; the demo has node0 to {}", name, nodes_.back().name));
  }
  wait_until(exit_timeout, [&] { return !is_running(*node); });
  std::unique_lock lock(mutex_);
  if (!flags_) {
    throw Error(ExitCode::conflict, "the demo is stopping");
  }
  if (node->pid) {
    throw Error(
        ExitCode::conflict,
        fmt::format("{0} has not exited; kill it first with `graftd chaos kill {0}`", name));
  }
  spawn(*node);
  const pid_t pid = *node->pid;
  lock.unlock();
  bool responds = false;
  wait_until(restart_timeout, [&] {
    responds = has_started(node->client.address());
    return responds || !is_running(*node);
  });
  if (!responds) {
    throw Error(ExitCode::not_found, fmt::format("{} did not start; {}", name, log_tail(*node)));
  }
  return pid;
}

// The kernel reuses a PID only after the process was reaped, which the lock prevents.
bool Nodes::send_signal(pid_t pid, int signal_number) {
  const std::scoped_lock lock(mutex_);
  if (std::ranges::none_of(nodes_, [pid](const Node& node) { return node.pid == pid; })) {
    return false;
  }
  return ::kill(pid, signal_number) == 0;
}

bool Nodes::has_exited(const HostPort& address) {
  return std::ranges::any_of(
      nodes_, [&](Node& node) { return node.client.address() == address && !is_running(node); });
}

std::vector<std::string> Nodes::running() {
  std::vector<std::string> names;
  for (Node& node : nodes_) {
    if (is_running(node)) {
      names.push_back(node.name);
    }
  }
  return names;
}

// The data is about to be deleted, so a graceful shutdown would only take longer.
void Nodes::stop() {
  const std::scoped_lock lock(mutex_);
  flags_.reset();
  for (Node& node : nodes_) {
    if (node.pid) {
      ::kill(*node.pid, SIGKILL);
      ::waitpid(*node.pid, nullptr, 0);
      node.pid.reset();
    }
  }
}

// Returns the exit code if the node has just exited.
std::optional<int> Nodes::reap(Node& node) {
  int status = 0;
  if (!node.pid || ::waitpid(*node.pid, &status, WNOHANG) != *node.pid) {
    return std::nullopt;
  }
  node.pid.reset();
  return cli::to_exit_code(status);
}

bool Nodes::is_running(Node& node) {
  const std::scoped_lock lock(mutex_);
  reap(node);
  return node.pid.has_value();
}

std::string Nodes::reap() {
  const std::scoped_lock lock(mutex_);
  std::string text;
  for (Node& node : nodes_) {
    const std::optional<int> exit_code = reap(node);
    if (exit_code && *exit_code != cli::signal_exit_base + SIGKILL) {
      text += fmt::format("{} exited with code {}; {}\n", node.name, *exit_code, log_tail(node));
    }
  }
  return text;
}

std::optional<std::string> Nodes::settled_leader() const {
  std::set<std::string> leaders;
  std::set<std::optional<std::uint64_t>> indexes;
  for (const Node& node : nodes_) {
    const boost::json::object status = parse_status(request_status(node.client.address()));
    if (!net::get_bool(status, "voter")) {
      return std::nullopt;
    }
    leaders.emplace(net::get_string(status, "leader"));
    indexes.insert(net::get_uint(status, "applied_index"));
    indexes.insert(net::get_uint(status, "last_index"));
  }
  if (leaders.size() > 1 || leaders.contains("") || indexes.size() > 1) {
    return std::nullopt;
  }
  return *leaders.begin();
}

}  // namespace graftd::demo
