#pragma once

#include "net/auth/auth_state.hpp"
#include "net/worker.hpp"

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace graftd::auth {

// A refusal, or an administrative act. It never holds a secret.
struct AuditRecord {
  std::string user;            // a user; empty: not known
  std::string remote_address;  // "ip:port"
  std::string action;
  bool allowed = false;
  std::string denial_reason{};  // of a refusal
};

// A roster as a node judges by it.
struct ActiveAuthState {
  Revision revision{};  // 0: the cluster has none
  AuthState state{};
  std::map<std::string, Permissions, std::less<>> permissions{};  // of each user
};

// What a node asks of connections.
enum class TlsMode : std::uint8_t { disabled, optional, required };

// What the threads of a node have in common to judge who may: the roster, the thread for slow
// hashes, and the audit. Any thread may call it.
class AuthService {
 public:
  // Slow hashes that wait, of each urgency. Who would need one more is told to come again.
  static constexpr std::size_t queued_hashes_max = 32;
  // Refusals that are told in a second. Of more the number is told, with the next.
  static constexpr std::size_t denials_per_second_max = 200;

  // `tell` is called by whatever thread has something to tell.
  AuthService(TlsMode tls_mode, std::function<void(const AuditRecord&)> audit_sink);
  AuthService(const AuthService&) = delete;
  AuthService& operator=(const AuthService&) = delete;

  TlsMode tls_mode() const { return tls_mode_; }

  // The value of roster_key. One that is older than that in force is overlooked.
  void update_state(Revision revision, std::string_view encoded);

  // Before other threads call: it is told of each new roster, by the thread that brought it.
  void set_change_callback(std::function<void()> callback) { on_change_ = std::move(callback); }

  Revision revision() const { return {revision_.load()}; }

  std::shared_ptr<const ActiveAuthState> current_state() const;

  // A node starts with the roster of its last snapshot, and applies the later ones when it hears of
  // a leader. From then on it knows at least what it knew before.
  void mark_caught_up() { has_caught_up_ = true; }

  bool has_caught_up() const { return has_caught_up_; }

  // Anybody can make a node try a password, so that must not keep others waiting.
  enum class HashPriority : std::uint8_t { token, password };

  // On a thread of its own. False: too much waits already.
  bool submit_hash_job(HashPriority priority, std::function<void()> job);
  // Waits for what is being done, and forgets the rest.
  void stop_hash_worker();

  void audit(const AuditRecord& record, Instant now);

 private:
  const TlsMode tls_mode_;
  const std::function<void(const AuditRecord&)> audit_sink_;
  std::function<void()> on_change_ = [] {};
  std::atomic<std::uint64_t> revision_ = 0;
  std::atomic<bool> has_caught_up_ = false;

  mutable std::mutex mutex_;
  std::shared_ptr<const ActiveAuthState> current_state_ = std::make_shared<ActiveAuthState>();
  Instant audit_window_start_{};
  std::size_t denials_in_window_ = 0;  // in that second

  net::Worker hash_worker_{{.thread_name = "graftd-secrets", .max_queued = queued_hashes_max}};
};

}  // namespace graftd::auth
