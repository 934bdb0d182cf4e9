#pragma once

#include "core/replica/effects.hpp"
#include "net/auth/auth_service.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace graftd {

class Visit;

// Of a request that a client sent.
struct AskedBy {
  std::string trace;                 // its own id of the operation
  Instant began{};                   // when the first byte was there; 0: now
  std::optional<AuthGuard> guard{};  // set by the visit
};

using TakeAnswer = std::function<void(const Answer&)>;

// Nothing: it may go on.
using Admission = std::optional<Refused>;
using TakeAdmission = std::function<void(const Admission&)>;

struct GateOutlets {
  std::function<Instant()> now;
  std::function<WallInstant()> wall;
  std::function<void(Request&&, Instant deadline, AskedBy&&, TakeAnswer&&)> ask;  // the replica
  std::function<void(std::function<void()>)> post;  // from any thread, to that of the gate
};

// "ID.SECRET", as it is told once.
struct NewToken {
  std::string id;
  std::string text;
  AccessToken kept;
};

// What the visits of one thread have in common. Only that thread calls it, and is called back. It
// outlives the work of its warden.
class Gate {
 public:
  // How long search() waits for the leader.
  static constexpr Duration search_timeout = std::chrono::seconds(1);
  // Unknown tokens that are looked for at the leader at once. More are told to come again.
  static constexpr std::size_t searches_max = 256;

  Gate(Warden& warden, GateOutlets outlets) : warden_(warden), outlets_(std::move(outlets)) {}

  Gate(const Gate&) = delete;
  Gate& operator=(const Gate&) = delete;

  Warden& warden() { return warden_; }

  const GateOutlets& outlets() const { return outlets_; }

  // Until the next call.
  const RosterInForce& in_force();

  // A node without certificates in a cluster without users: there is nothing to judge.
  bool stands_open() const {
    return warden_.encryption() == Encryption::none && warden_.revision() == Revision{};
  }

  // The replica, for a visit that was admitted; or for nobody (null), while it stands open. What is
  // not allowed is Refused, and not carried out. Only a visit that needs admin reaches the roster:
  // a backup has it.
  void ask(Visit* visit, Request&& request, Instant deadline, AskedBy&& by, TakeAnswer&& done);
  // Later, as the replica does.
  void answer(Refused refusal, TakeAnswer done);

  // ---- whether the roster is the last one ----

  // Reads it by the leader; or tells why that cannot be.
  void confirm(Instant deadline, TakeAdmission done);
  // The same for somebody who is not known, and may be in a roster that is on its way here.
  void search(TakeAdmission done);

  // ---- secrets ----

  // Whether it is the one that a token's hash was made of. Nothing: not known without try_secret().
  std::optional<bool> knows_secret(std::string_view secret, const std::string& hash) const;
  // Then knows_secret() says yes if it is. Refused only when too many wait.
  void try_secret(const std::string& secret, const std::string& hash, TakeAdmission done);

  // `slow` on the warden's thread, then `done` on this one; refused when too many wait.
  void work(Warden::Urgency urgency, std::function<void()> slow, TakeAdmission done);

  // By user. Clients of etcd log in with each connection: they are given the same token again.
  std::map<std::string, NewToken>& shared_logins() { return shared_logins_; }

  // ---- streams ----

  // For as long as it lives, it is judged again by each new roster.
  void remember(const std::shared_ptr<Visit>& visit);
  void judge_again();

 private:
  Warden& warden_;
  const GateOutlets outlets_;
  std::shared_ptr<const RosterInForce> in_force_;
  std::size_t searches_ = 0;

  std::map<std::string, std::string> secrets_;  // of the roster's tokens, by their hashes
  std::map<std::string, std::vector<TakeAdmission>> tried_;  // by hash and secret
  std::map<std::uint64_t, TakeAdmission> works_;
  std::uint64_t last_work_ = 0;
  std::map<std::string, NewToken> shared_logins_;

  std::vector<std::weak_ptr<Visit>> streams_;
  std::size_t streams_alive_ = 0;  // when those that have ended were last taken out
};

}  // namespace graftd
