#pragma once

#include "net/access/gate.hpp"
#include "net/access/need.hpp"
#include "net/access/reach.hpp"
#include "net/certified.hpp"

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
// A token says who calls; without one the name in the certificate does. Until the roster is closed
// everybody may do everything, except that a node which requires TLS is administered only by those
// who show a certificate.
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
  };

  bool may_be_outdated();
  void try_token(const TakeAdmission& done);
  void conclude(const TakeAdmission& done);
  const AccessToken* find_token();
  bool is_member() const;
  const Rights* limited_rights();
  Admission judge_user(const RosterInForce& in_force) const;
  Admission judge_keys(const KeyReach& reach);
  void judge_again();
  void ask(Asking&& asking);
  void judge_request(Asking&& asking);
  void judge_leases(Asking&& asking, KeyReach reach);
  void pass_on(Asking&& asking);

  Gate& gate_;
  const Visitor visitor_;
  const Need need_;
  const std::string what_;
  std::string token_id_;
  std::string_view secret_;  // in visitor_
  std::string user_;
  std::function<void(const Refused&)> lost_;
};

}  // namespace graftd
