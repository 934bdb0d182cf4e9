// The subcommands lock and elect, which run a program while this client holds a named lock.
//
// Each contender puts a key under NAME/, attached to a lease. The key with the lowest create
// revision holds the lock, and every other contender watches the key just before its own.
// Contenders are thus served in order, and one that crashes leaves the queue when its lease
// expires. The create revision is the fencing token: it increases from holder to holder, so another
// system can reject requests from a previous holder (Kleppmann, "How to do distributed locking",
// 2016).
#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/client/supervised_process.hpp"
#include "core/time/duration.hpp"
#include "net/http/client.hpp"
#include "net/http/message.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <iostream>
#include <map>
#include <optional>
#include <thread>
#include <tuple>
#include <unistd.h>

namespace graftd::client {
namespace {

namespace json = boost::json;

constexpr Duration lock_retry_delay = std::chrono::milliseconds(100);
constexpr Duration lock_connect_timeout = std::chrono::milliseconds(500);

std::atomic<int> pending_signal = 0;
std::atomic<bool> has_received_sigterm = false;

// A later signal does not replace a pending SIGTERM.
void record_signal(int signal) {
  if (signal == SIGTERM) {
    has_received_sigterm = true;
  }
  if (pending_signal != SIGTERM) {
    pending_signal = signal;
  }
}

// Records SIGINT, SIGTERM and SIGHUP in pending_signal. While the lock is held, a signal is
// forwarded to the program; before that, it ends the wait. The handlers are never uninstalled.
class SignalHandlers {
 public:
  SignalHandlers() {
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
      struct sigaction action{};

      action.sa_handler = record_signal;
      sigfillset(&action.sa_mask);
      ::sigaction(signal, &action, nullptr);
    }
  }
};

std::uint64_t uint_field(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  return value != nullptr && value->is_int64() ? static_cast<std::uint64_t>(value->get_int64()) : 0;
}

// This client's place in the queue of contenders, as read from the keys under NAME/.
struct QueuePosition {
  std::uint64_t fencing_token = 0;  // The create revision of our key; 0 if the key does not exist.
  std::uint64_t lease = 0;
  std::string predecessor_key;  // The key just before ours; empty if we hold the lock.
  std::uint64_t revision = 0;   // The revision at which the queue was read.
};

// A rejection by the cluster that retrying will not fix.
struct RejectedError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Acquires the lock, runs the program while renewing the lease, and releases the lock.
class LockClient {
 public:
  // With `retry_forever`, an unavailable cluster causes a warning instead of an exception, and
  // -timeout does not limit the wait.
  LockClient(Context& context, bool retry_forever)
      : context_(context),
        retry_forever_(retry_forever),
        give_up_at_(context.options.has_explicit_timeout && !retry_forever
                        ? boottime_now() + context.options.timeout
                        : Instant::max()),
        name_(context.operands.front()),
        command_(context.operands.begin() + 1, context.operands.end()),
        ttl_(context.options.ttl.value_or(std::chrono::seconds(10))),
        // The request timeout is short, so that a renewal can be tried several times per TTL.
        cluster_(context.cluster.endpoints(),
                 std::clamp<Duration>(
                     ttl_ / 8, std::chrono::milliseconds(200), lock_connect_timeout * 4),
                 cli::default_client_env()) {}

  // Returns the program's exit code, 128 plus the signal number if a signal ended the wait for the
  // lock, exit_failure if -timeout did, or nullopt if the lock was lost while the program ran.
  std::optional<int> acquire_and_run() {
    while (pending_signal == 0) {
      if (const std::optional<QueuePosition> position = enqueue()) {
        if (wait_for_lock(*position)) {
          const std::optional<int> exit_code = run_while_locked(*position);
          release(*position);
          return exit_code;
        }
        release(*position);
      }
      if (boottime_now() >= give_up_at_) {
        context_.streams.err
            << "graftd client: could not acquire " << name_
            << " within -timeout, so the program did not run; raise or omit -timeout, or list the "
               "holder and the waiters with: graftd client get -prefix "
            << name_ << "/\n";
        return exit_failure;
      }
    }
    return 128 + pending_signal;
  }

 private:
  // Adds our key to the queue; returns nullopt if a signal arrives first. The key has a random
  // name, so it can be found even if the response to the put is lost.
  std::optional<QueuePosition> enqueue() {
    key_ = fmt::format("{}/{}", name_, cli::random_number());
    const Instant started_at = boottime_now();
    const std::string query = "ttl=" + format_duration(ttl_);
    const Instant deadline =
        std::min(give_up_at_, started_at + std::max(context_.options.timeout, ttl_));
    while (pending_signal == 0) {
      const Instant sent_at = boottime_now();
      const cli::CallResult result = cluster_.call("PUT",
                                                   "/v1/kv/" + http::percent_encode(key_),
                                                   query,
                                                   owner_description(),
                                                   cli::RequestKind::idempotent_write,
                                                   {{"If-None-Match", "*"}});
      std::optional<QueuePosition> position = fetch_position();
      if (position && position->fencing_token > 0) {
        lease_expiry_ = (result ? sent_at : started_at) + ttl_;
        return position;
      }
      if (result && result->status / 100 == 4 && result->status != 412) {
        throw RejectedError(cli::error_message(*result));
      }
      if (boottime_now() > deadline) {
        fail_or_warn("cannot request the lock: " + (result ? "no quorum" : result.error().message));
      }
      std::this_thread::sleep_for(lock_retry_delay);
    }
    return std::nullopt;
  }

  void fail_or_warn(const std::string& message) {
    if (!retry_forever_) {
      throw std::runtime_error(message);
    }
    if (!has_warned_) {
      has_warned_ = true;
      context_.streams.err << "graftd client: " << message << "\ngraftd client: retrying\n"
                           << std::flush;
    }
  }

  // Returns "host:pid", the value of our key, which shows operators who holds the lock.
  static std::string owner_description() {
    std::string host(256, '\0');
    ::gethostname(host.data(), host.size() - 1);
    return fmt::format("{}:{}", host.c_str(), ::getpid());
  }

  // Reads the queue. Returns nullopt unless all of it was read.
  std::optional<QueuePosition> fetch_position() {
    QueuePosition position;
    std::multimap<std::uint64_t, std::string> queue;  // The keys by their create revision.
    const KeyListing listing = for_each_key(
        cluster_, {.prefix = name_ + "/", .keys_only = true}, [&](const json::object& entry) {
          const auto added =
              queue.emplace(uint_field(entry, "create_revision"), bytes_field(entry, "key"));
          if (added->second == key_) {
            position.fencing_token = added->first;
            position.lease = uint_field(entry, "lease");
          }
        });
    if (!listing) {
      const cli::CallResult& result = listing.error();
      if (result && result->status == 414) {
        throw RejectedError(fmt::format(
            "a key under {}/ is too long to list; choose a lock name that no other keys begin with",
            name_));
      }
      return std::nullopt;
    }
    position.revision = listing->value;
    if (const auto own = queue.lower_bound(position.fencing_token); own != queue.begin()) {
      position.predecessor_key = std::prev(own)->second;
    }
    return position;
  }

  // Waits until we hold the lock and have renewed the lease. Returns false if our key was deleted,
  // the lease could not be renewed in time, -timeout expired, or a signal arrived.
  bool wait_for_lock(QueuePosition position) {
    if (!position.predecessor_key.empty()) {
      context_.streams.err << "graftd client: waiting for " << name_
                           << ", which another client holds\n"
                           << std::flush;
    }
    while (pending_signal == 0 && !position.predecessor_key.empty()) {
      if (boottime_now() >= give_up_at_) {
        return false;
      }
      watch_predecessor(position);
      if (!renew(position) && boottime_now() >= lease_expiry_) {
        return false;
      }
      if (const std::optional<QueuePosition> current = fetch_position()) {
        if (current->fencing_token == 0) {
          return false;
        }
        position = *current;
      }
    }
    while (pending_signal == 0 && !renew(position)) {
      if (is_lease_lost_ || boottime_now() >= lease_expiry_ - ttl_ / 2) {
        return false;
      }
      std::this_thread::sleep_for(lock_retry_delay);
    }
    return pending_signal == 0;
  }

  // Blocks until the preceding key is deleted, the lease is due for renewal, -timeout expires, a
  // signal arrives, or the watch has failed on every endpoint.
  void watch_predecessor(const QueuePosition& position) {
    const Instant deadline = std::min(give_up_at_, lease_expiry_ - ttl_ * 3 / 4);
    http::Request request;
    request.method = "GET";
    request.target = fmt::format("/v1/watch?key={}&start_revision={}&progress_interval=200ms",
                                 http::percent_encode(position.predecessor_key),
                                 position.revision + 1);
    request.headers.emplace_back("Accept", "application/x-ndjson");
    for (const HostPort& endpoint : context_.cluster.endpoints()) {
      bool is_deleted = false;
      std::ignore = cli::make_node_client(endpoint, lock_connect_timeout)
                        .stream(request, std::chrono::seconds(1), [&](std::string_view chunk) {
                          is_deleted = chunk.contains("\"deleted\"");
                          return !is_deleted && pending_signal == 0 && boottime_now() < deadline;
                        });
      if (is_deleted || pending_signal != 0 || boottime_now() >= deadline) {
        return;
      }
    }
    std::this_thread::sleep_for(lock_retry_delay);
  }

  // Renews the lease and returns true on success. The new expiry is counted from the time the
  // request was sent, so it is never later than the cluster's.
  bool renew(const QueuePosition& position) {
    const Instant sent_at = boottime_now();
    const cli::CallResult result =
        cluster_.call("POST",
                      fmt::format("/v1/leases/{}/keepalive", position.lease),
                      "",
                      "",
                      cli::RequestKind::read);
    is_lease_lost_ = result && result->status == status_not_found;
    if (!result || !is_success(*result)) {
      const bool is_rejected = result && result->status / 100 == 4;
      renewal_error_ = is_rejected ? cli::error_message(*result) : "";
      return false;
    }
    renewal_error_.clear();
    lease_expiry_ = sent_at + ttl_;
    return true;
  }

  SignalDeadlines signal_deadlines() const {
    return {.sigterm_at = lease_expiry_ - ttl_ / 3, .sigkill_at = lease_expiry_ - ttl_ / 10};
  }

  // Runs the program and keeps renewing the lease. Returns the program's exit code, or nullopt if
  // the program was terminated because the lease was lost or about to expire.
  std::optional<int> run_while_locked(const QueuePosition& position) {
    context_.streams.err << "graftd client: acquired " << name_ << " with fencing token "
                         << position.fencing_token << "\n"
                         << std::flush;
    const cli::EnvVars variables = {
        {cli::program_variable::fence, std::to_string(position.fencing_token)},
        {cli::program_variable::key, key_},
        {cli::program_variable::lease, format_lease_id(position.lease)}};
    // On a terminal the program stays in our process group, so that it receives Ctrl-C and Ctrl-Z.
    SupervisedProcess program({.argv = command_,
                               .env_vars = variables,
                               .passed_fds = passed_fds_,
                               .new_process_group = ::isatty(STDIN_FILENO) == 0},
                              signal_deadlines());
    for (;;) {
      const Instant renew_at = lease_expiry_ - ttl_ * 3 / 4;
      const Duration wait_time = std::max(renew_at - boottime_now(), Duration(1000));
      const std::optional<ProgramExit> exit = program.wait(is_lease_lost_ ? ttl_ : wait_time);
      // Signals come first: one that was sent to the process group may have caused the exit.
      if (const int signal = pending_signal.exchange(0); signal == SIGTERM) {
        program.shut_down();
      } else if (signal != 0) {
        program.forward_signal(signal);
      } else if (exit) {
        const bool was_terminated = is_lease_lost_ || exit->was_terminated;
        if (was_terminated && !renewal_error_.empty()) {
          context_.streams.err << "graftd client: " << renewal_error_ << "\n";
        }
        return was_terminated ? std::nullopt : std::optional(exit->code);
      } else if (!is_lease_lost_ && boottime_now() >= renew_at) {
        if (renew(position)) {
          program.postpone(signal_deadlines());
        } else if (is_lease_lost_) {
          program.terminate();
        } else {
          std::this_thread::sleep_for(lock_retry_delay);
        }
      }
    }
  }

  // Revokes the lease, which deletes our key. If the request fails, the next contender has to wait
  // for the lease to expire.
  void release(const QueuePosition& position) {
    std::ignore = cluster_.call(
        "DELETE", fmt::format("/v1/leases/{}", position.lease), "", "", cli::RequestKind::read);
  }

  Context& context_;
  const bool retry_forever_;
  const Instant give_up_at_;  // When to stop waiting for the lock.
  bool has_warned_ = false;
  std::string name_;
  std::vector<std::string> command_;
  const std::vector<int> passed_fds_ = cli::inheritable_fds();
  Duration ttl_;
  cli::ClusterClient cluster_;
  std::string key_;
  Instant lease_expiry_;  // The earliest time at which our lease can expire.
  bool is_lease_lost_ = false;
  std::string renewal_error_;  // The cluster's message if it rejected the last renewal.
};

void expect_name_and_program(const Context& context, const std::string& subcommand) {
  if (context.operands.size() < 2 || context.operands.front().empty()) {
    throw cli::UsageError(
        fmt::format("{} takes a lock name and a program to run while the lock is held: {} backup "
                    "-- ./backup.sh",
                    subcommand,
                    subcommand));
  }
}

std::optional<int> run_with_lock(Context& context, bool retry_forever) {
  const SignalHandlers signals;
  try {
    return LockClient(context, retry_forever).acquire_and_run();
  } catch (const RejectedError& rejection) {
    context.streams.err << "graftd client: " << rejection.what() << "\n";
    return exit_failure;
  } catch (const std::runtime_error& error) {
    context.streams.err << "graftd client: " << error.what() << "\n";
    return exit_unavailable;
  }
}

}  // namespace

int run_lock(Context& context) {
  expect_name_and_program(context, "lock");
  const std::optional<int> exit_code = run_with_lock(context, /*retry_forever=*/false);
  if (!exit_code) {
    context.streams.err << "graftd client: lost " << context.operands.front()
                        << ": its lease could not be renewed, so the program was terminated\n";
  }
  return exit_code.value_or(exit_failure);
}

int run_elect(Context& context) {
  expect_name_and_program(context, "elect");
  for (;;) {
    if (const std::optional<int> exit_code = run_with_lock(context, /*retry_forever=*/true)) {
      return *exit_code;
    }
    if (has_received_sigterm) {
      context.streams.err << "graftd client: lost " << context.operands.front()
                          << "; terminated the program and left the election after SIGTERM\n";
      return cli::signal_exit_base + SIGTERM;
    }
    context.streams.err << "graftd client: lost " << context.operands.front()
                        << "; terminated the program and rejoined the election\n"
                        << std::flush;
  }
}

}  // namespace graftd::client
