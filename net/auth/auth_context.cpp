#include "net/auth/auth_context.hpp"

#include "core/ascii.hpp"
#include "core/overloaded.hpp"

#include <algorithm>
#include <utility>

namespace graftd {
namespace {

constexpr std::string_view bearer = "bearer ";  // RFC 6750 §2.1

bool is_enough(const Rights& rights, Need need) {
  switch (need) {
    case Need::admin:
    case Need::join:
      break;
    case Need::chaos:
      return rights.admin || rights.chaos;
    case Need::observe:
      return rights.admin || rights.observe;
    case Need::keys:
      return rights.admin || !rights.grants.empty();
    case Need::user:
    case Need::nothing:
      return true;
  }
  return rights.admin;
}

Refused stranger() {
  return {ErrorCode::unauthenticated,
          "authentication required; use a client certificate (-certs) or send a token "
          "(GRAFTD_TOKEN, `graftd client login`, or Authorization: Bearer ID.SECRET)"};
}

Refused worthless_token() {
  return {ErrorCode::unauthenticated,
          "the token is invalid, revoked or expired; run `graftd client login` or ask an "
          "administrator for a new one"};
}

Refused may_not(const std::string& user, const std::string& what) {
  return {ErrorCode::forbidden,
          user + " may not " + what + "; ask an administrator for a role with this permission"};
}

// What the route alone does not tell the audit. Empty: nothing.
std::string act_of(const Request& request) {
  return std::visit(
      overloaded{[](const JoinRequest& it) {
                   return "add member " + it.id.text + " at " + it.raft_address;
                 },
                 [](const RemoveRequest& it) { return "remove " + it.id.text; },
                 [](const PromoteRequest& it) { return "promote " + it.id.text + " to voter"; },
                 [](const TransferRequest& it) {
                   return "make " + (it.to ? it.to->text : "another member") + " the leader";
                 },
                 [](const CompactRequest& it) {
                   return "compact up to " +
                          (it.to ? std::to_string(it.to->value) : "the current revision");
                 },
                 [](const auto&) { return std::string(); }},
      request);
}

Answer answer_with(Outcome outcome) { return {.outcome = std::move(outcome)}; }

}  // namespace

Visit::Visit(Gate& gate, Visitor visitor, Need need, std::string what)
    : gate_(gate), visitor_(std::move(visitor)), need_(need), what_(std::move(what)) {
  std::string_view token = visitor_.authorization;
  if (lower(std::string(token.substr(0, bearer.size()))) == bearer) {
    token.remove_prefix(bearer.size());
  }
  if (const std::size_t dot = token.find('.'); dot != std::string_view::npos) {
    token_id_ = token.substr(0, dot);
    secret_ = token.substr(dot + 1);
  }
}

// ---- who calls ----

void Visit::admit(TakeAdmission done) {
  if (need_ == Need::nothing || is_member()) {
    return conclude(done);
  }
  const bool may_be_new =
      gate_.in_force().roster.closed && !token_id_.empty() && find_token() == nullptr;
  if (!may_be_outdated() && !may_be_new) {
    return try_token(done);
  }
  gate_.search([self = shared_from_this(), done = std::move(done)](const Admission& failure) {
    failure ? done(failure) : self->try_token(done);
  });
}

// What a node has applied when it starts may be from before the roster was closed, or a token was
// revoked. How the node is, people have to see even so: that is when they look.
bool Visit::may_be_outdated() {
  if (gate_.warden().has_caught_up()) {
    return false;
  }
  if (gate_.in_force().roster.closed) {
    return need_ != Need::observe && need_ != Need::user;
  }
  return gate_.warden().encryption() == Encryption::required &&
         !(is_certified() && need_ == Need::observe);
}

// A permission that was just granted may not have been applied on this member yet.
bool Visit::refreshes_before(const Refused& denial) {
  return denial.code == ErrorCode::forbidden && !std::exchange(has_refreshed_, true);
}

void Visit::try_token(const TakeAdmission& done) {
  const AccessToken* token = find_token();
  if (token == nullptr || gate_.knows_secret(secret_, token->secret_hash).has_value()) {
    return conclude(done);
  }
  gate_.try_secret(std::string(secret_),
                   token->secret_hash,
                   [self = shared_from_this(), done](const Admission& failure) {
                     failure ? done(failure) : self->conclude(done);
                   });
}

void Visit::conclude(const TakeAdmission& done) {
  const AccessToken* token = find_token();
  if (token != nullptr && gate_.knows_secret(secret_, token->secret_hash).value_or(false)) {
    user_ = token->user;
  } else if (!has_token() && is_certified()) {
    user_ = visitor_.certified->name;
  }
  if (Admission refusal = judge()) {
    if (refreshes_before(*refusal)) {
      return gate_.search([self = shared_from_this(), done](const Admission& /*failure*/) {
        self->conclude(done);
      });
    }
    return done(refuse(*std::move(refusal)));
  }
  if (is_administrative(need_) && !gate_.stands_open()) {
    audit(what_);
  }
  done(std::nullopt);
}

const AccessToken* Visit::find_token() {
  const auto& tokens = gate_.in_force().roster.tokens;
  const auto found = tokens.find(token_id_);
  const bool holds = found != tokens.end() &&
                     (!found->second.ends || gate_.outlets().wall() < *found->second.ends);
  return holds ? &found->second : nullptr;
}

// Nodes find each other, and join, before they know any roster.
bool Visit::is_member() const {
  return is_certified() && visitor_.certified->member && !has_token() &&
         (need_ == Need::join || need_ == Need::observe);
}

// ---- what its route needs ----

Admission Visit::judge() {
  if (need_ == Need::nothing || is_member()) {
    return std::nullopt;
  }
  if (!gate_.in_force().roster.closed) {
    if (gate_.warden().encryption() == Encryption::required && !is_certified()) {
      return Refused{ErrorCode::unauthenticated,
                     "authentication is not enabled, so this node accepts only clients with a "
                     "certificate; pass -certs DIR/admin"};
    }
    return std::nullopt;
  }
  if (has_token() && (user_.empty() || find_token() == nullptr)) {
    return worthless_token();
  }
  return user_.empty() ? stranger() : judge_user(gate_.in_force());
}

Admission Visit::judge_user(const RosterInForce& in_force) const {
  const auto rights = in_force.rights.find(user_);
  if (rights == in_force.rights.end() && !has_token() && visitor_.certified->member) {
    return Refused{
        ErrorCode::forbidden,
        "the certificate belongs to member " + user_ +
            ", which may only observe and join; pass a client's certificate directory to -certs"};
  }
  if (rights == in_force.rights.end()) {
    return Refused{
        ErrorCode::forbidden,
        "the certificate belongs to " + user_ +
            ", who is not a user; an administrator can create the user: graftd client user set " +
            user_ + " ROLE"};
  }
  if (is_enough(rights->second, need_)) {
    return std::nullopt;
  }
  const std::string right(name_of(need_ == Need::join ? Need::admin : need_));
  return may_not(user_,
                 need_ == Need::keys
                     ? "read or write any key"
                     : "perform this operation, which requires the permission " + right);
}

// ---- the keys that it reaches ----

// Null: it may reach all keys. Good until the gate is asked for its roster again.
const Rights* Visit::limited_rights() {
  static const Rights none;
  const RosterInForce& in_force = gate_.in_force();
  const auto found = in_force.rights.find(user_);
  const Rights& rights = found == in_force.rights.end() ? none : found->second;
  return in_force.roster.closed && !rights.admin ? &rights : nullptr;
}

Admission Visit::judge_keys(const KeyReach& reach) {
  Admission refusal = judge();
  const Rights* rights = refusal ? nullptr : limited_rights();
  const auto trespass = rights == nullptr ? std::nullopt : trespass_of(*rights, reach);
  return trespass ? may_not(user_, *trespass) : refusal;
}

void Visit::ask(Asking&& asking) {
  const auto* join = std::get_if<JoinRequest>(&asking.request);
  if (join != nullptr && is_member() && join->id.text != user_) {
    return gate_.answer(
        refuse({ErrorCode::forbidden,
                "the certificate belongs to " + user_ + ", so it cannot join as " + join->id.text}),
        std::move(asking.done));
  }
  // Read first: another thread may install a newer roster at any time, and the guard must not claim
  // it.
  asking.judged_by = gate_.in_force().revision;
  KeyReach reach = reach_of(asking.request);
  if (Admission refusal = judge_keys(reach)) {
    if (goes_to_leader(asking.request) && refreshes_before(*refusal)) {
      return gate_.search([self = shared_from_this(),
                           asking = std::move(asking)](const Admission& /*failure*/) mutable {
        self->ask(std::move(asking));
      });
    }
    return gate_.answer(refuse(*std::move(refusal)), std::move(asking.done));
  }
  // Sessions are few and common to all, and what only reads may be carried out twice.
  auto* transaction = std::get_if<TransactionRequest>(&asking.request);
  if (const Rights* rights = transaction != nullptr ? limited_rights() : nullptr;
      rights != nullptr && std::ranges::none_of(rights->grants, &KeyGrant::write)) {
    transaction->session.reset();
  }
  if (is_administrative(need_) && !gate_.stands_open()) {
    if (const std::string act = act_of(asking.request); !act.empty()) {
      audit(act);
    }
  }
  pass_on(std::move(asking), std::move(reach));
}

AuthGuard Visit::guard_for(const KeyReach& reach, Revision judged_by) {
  AuthGuard guard{.auth_revision = judged_by};
  if (const Rights* rights = reach.leases.empty() ? nullptr : limited_rights()) {
    guard.lease_keys.emplace();
    for (const KeyGrant& grant : rights->grants) {
      if (reach.shows_leases ? grant.read : grant.write) {
        guard.lease_keys->push_back(grant.keys);
      }
    }
  }
  return guard;
}

// The request is copied, because it has to be sent again if its guard turns out stale.
void Visit::pass_on(Asking&& asking, KeyReach reach) {
  AskedBy by = asking.by;
  if (!is_member()) {
    by.guard = guard_for(reach, asking.judged_by);
  }
  Request request = asking.request;
  const Instant deadline = asking.deadline;
  gate_.outlets().ask(
      std::move(request),
      deadline,
      std::move(by),
      [self = shared_from_this(), asking = std::move(asking), reach = std::move(reach)](
          const Answer& answer) mutable { self->take_answer(std::move(asking), reach, answer); });
}

void Visit::take_answer(Asking&& asking, const KeyReach& reach, const Answer& answer) {
  const auto* refused = std::get_if<Refused>(&answer.outcome);
  if (refused != nullptr && refused->code == ErrorCode::auth_changed &&
      gate_.outlets().now() < asking.deadline) {
    return ask_again(std::move(asking));
  }
  if (refused != nullptr && refused->code == ErrorCode::forbidden) {
    refuse(*refused);  // for the audit log
  }
  // A watch waits for a long time, and its events must still be allowed.
  const bool is_watch = std::holds_alternative<WatchRequest>(asking.request);
  if (const Admission refusal = is_watch ? judge_keys(reach) : std::nullopt) {
    Answer denial = answer;
    denial.outcome = refuse(*refusal);
    return asking.done(denial);
  }
  asking.done(answer);
}

// The new roster may be the first that has the caller's token.
void Visit::ask_again(Asking&& asking) {
  const Instant deadline = asking.deadline;
  const bool is_current = gate_.in_force().revision > asking.judged_by;
  TakeAdmission next = [self = shared_from_this(),
                        asking = std::move(asking)](const Admission& refusal) mutable {
    refusal ? asking.done(answer_with(*refusal)) : self->ask(std::move(asking));
  };
  auto identify = [self = shared_from_this(), next = std::move(next)](const Admission& failure) {
    const bool is_unidentified = self->has_token() && self->user_.empty();
    is_unidentified && !failure ? self->try_token(next) : next(failure);
  };
  is_current ? identify(std::nullopt) : gate_.confirm(deadline, std::move(identify));
}

// ---- what becomes of it ----

void Visit::on_lost(std::function<void(const Refused&)> lost) {
  if (!std::exchange(lost_, std::move(lost))) {
    gate_.remember(shared_from_this());
  }
}

void Visit::judge_again() {
  if (const Admission refusal = lost_ ? judge() : std::nullopt) {
    std::exchange(lost_, nullptr)(refuse(*refusal));
  }
}

Refused Visit::refuse(Refused refusal) {
  const std::string why = refusal.message.substr(0, refusal.message.rfind("; "));  // not the advice
  gate_.warden().audit({.who = user_, .from = visitor_.remote, .what = what_, .why = why},
                       gate_.outlets().now());
  return refusal;
}

void Visit::audit(std::string done) {
  gate_.warden().audit(
      {.who = user_, .from = visitor_.remote, .what = std::move(done), .allowed = true},
      gate_.outlets().now());
}

}  // namespace graftd
