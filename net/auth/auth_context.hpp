#pragma once

#include "net/auth/authorizer.hpp"
#include "net/auth/key_access.hpp"
#include "net/auth/required_permission.hpp"
#include "net/peer_identity.hpp"

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace graftd {

// Who calls, by their own word and that of their connection.
struct Visitor {
  std::string remote{};
  std::shared_ptr<const Certified> certified{};
  std::string authorization{};  // "Bearer ID.SECRET", or without the first word as etcd has it
};

// One request or call, from who sent it to all that the replica is asked for it. It is judged
// twice: admit() by what its route needs, and Gate::ask() by the keys that it reaches. Both
// protocols come through here, so a right means the same in each.
//
// A token identifies the caller; without one, the name in the certificate does. Until the roster is
// closed, a node that requires TLS serves only callers with a certificate, and other nodes serve
// anyone.
//
// This member's roster may be out of date. An allowed request therefore carries an AuthGuard, and
// is authorized again if the guard turns out stale. Before a known user is denied, the roster is
// read from the leader once.
//
// On the thread of its gate, owned by a shared_ptr.
class Visit : public std::enable_shared_from_this<Visit> {
 public:
  // `what`: for the audit, as "PUT /v1/kv/a".
  Visit(Gate& gate, Visitor visitor, Need need, std::string what);

  // First of all. `done` is called at once, or when a secret was tried or the leader asked.
  void admit(TakeAdmission done);

  // Of one that may last: told once, as soon as it would not be admitted any more. The last counts.
  void on_lost(std::function<void(const Refused&)> lost);

  // By the roster that is in force now.
  Admission judge();
  // Tells the audit, and returns it.
  Refused refuse(Refused refusal);
  void audit(std::string done);

  Gate& gate() { return gate_; }

  Need need() const { return need_; }

  bool is_certified() const { return visitor_.certified != nullptr; }

  // Returns true for a certificate that was issued to a client, not to a member or to vizor.
  bool has_client_certificate() const {
    return is_certified() && !visitor_.certified->member && !visitor_.certified->server;
  }

  // Empty: not known, or none.
  const std::string& user() const { return user_; }

  const std::string& token_id() const { return token_id_; }

  bool has_token() const { return !visitor_.authorization.empty(); }

  // Who has told the password.
  void become(std::string user) { user_ = std::move(user); }

 private:
  friend class Gate;

  struct Asking {
    Request request;
    Instant deadline;
    AskedBy by;
    TakeAnswer done;
    Revision judged_by{};  // the revision of the roster that allowed it
  };

  bool may_be_outdated();
  bool refreshes_before(const Refused& denial);
  void try_token(const TakeAdmission& done);
  void conclude(const TakeAdmission& done);
  const AccessToken* find_token();
  bool is_member() const;
  const Rights* limited_rights();
  Admission judge_user(const RosterInForce& in_force) const;
  Admission judge_keys(const KeyReach& reach);
  void judge_again();
  void ask(Asking&& asking);
  void ask_again(Asking&& asking);
  AuthGuard guard_for(const KeyReach& reach, Revision judged_by);
  void pass_on(Asking&& asking, KeyReach reach);
  void take_answer(Asking&& asking, const KeyReach& reach, const Answer& answer);

  Gate& gate_;
  const Visitor visitor_;
  const Need need_;
  const std::string what_;
  std::string token_id_;
  std::string_view secret_;  // in visitor_
  std::string user_;
  bool has_refreshed_ = false;  // the roster was read from the leader before a denial
  std::function<void(const Refused&)> lost_;
};

}  // namespace graftd
