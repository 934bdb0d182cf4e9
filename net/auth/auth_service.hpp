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

namespace graftd {

// A refusal, or an administrative act. It never holds a secret.
struct Audit {
  std::string who;   // a user; empty: not known
  std::string from;  // "ip:port"
  std::string what;
  bool allowed = false;
  std::string why{};  // of a refusal
};

// A roster as a node judges by it.
struct RosterInForce {
  Revision revision{};  // 0: the cluster has none
  Roster roster{};
  std::map<std::string, Rights, std::less<>> rights{};  // of each user
};

// What a node asks of connections.
enum class Encryption : std::uint8_t { none, offered, required };

// What the threads of a node have in common to judge who may: the roster, the thread for slow
// hashes, and the audit. Any thread may call it.
class Warden {
 public:
  // Slow hashes that wait, of each urgency. Who would need one more is told to come again.
  static constexpr std::size_t works_max = 32;
  // Refusals that are told in a second. Of more the number is told, with the next.
  static constexpr std::size_t refusals_max = 200;

  // `tell` is called by whatever thread has something to tell.
  Warden(Encryption encryption, std::function<void(const Audit&)> tell);
  Warden(const Warden&) = delete;
  Warden& operator=(const Warden&) = delete;

  Encryption encryption() const { return encryption_; }

  // The value of roster_key. One that is older than that in force is overlooked.
  void adopt(Revision revision, std::string_view bytes);

  // Before other threads call: it is told of each new roster, by the thread that brought it.
  void on_change(std::function<void()> changed) { changed_ = std::move(changed); }

  Revision revision() const { return {revision_.load()}; }

  std::shared_ptr<const RosterInForce> in_force() const;

  // A node starts with the roster of its last snapshot, and applies the later ones when it hears of
  // a leader. From then on it knows at least what it knew before.
  void note_caught_up() { has_caught_up_ = true; }

  bool has_caught_up() const { return has_caught_up_; }

  // Anybody can make a node try a password, so that must not keep others waiting.
  enum class Urgency : std::uint8_t { token, password };

  // On a thread of its own. False: too much waits already.
  bool work(Urgency urgency, std::function<void()> slow);
  // Waits for what is being done, and forgets the rest.
  void stop_working();

  void audit(const Audit& audit, Instant now);

 private:
  const Encryption encryption_;
  const std::function<void(const Audit&)> tell_;
  std::function<void()> changed_ = [] {};
  std::atomic<std::uint64_t> revision_ = 0;
  std::atomic<bool> has_caught_up_ = false;

  mutable std::mutex mutex_;
  std::shared_ptr<const RosterInForce> in_force_ = std::make_shared<RosterInForce>();
  Instant second_began_{};
  std::size_t refusals_ = 0;  // in that second

  Worker hasher_{{.thread_name = "graftd-secrets", .max_queued = works_max}};
};

}  // namespace graftd
