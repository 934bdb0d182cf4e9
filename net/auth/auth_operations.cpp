#include "net/auth/auth_operations.hpp"

#include "net/auth/auth_edits.hpp"
#include "net/password_hash.hpp"

#include <utility>

namespace graftd {
namespace {

constexpr std::size_t token_id_digits = 12;

const GateOutlets& outlets_of(const Errand& errand) { return errand.visit->gate().outlets(); }

TakeAdmission unless_refused(const Errand& errand, std::function<void()> go_on) {
  return [errand, go_on = std::move(go_on)](const Admission& refusal) {
    refusal ? errand.fail(*refusal) : go_on();
  };
}

// Else whoever came first could make a cluster their own, and secrets would travel as they are.
Admission refusal_of_change(Visit& visit, const Roster& before, const Roster& after) {
  if (!before.closed && !visit.has_client_certificate()) {
    return visit.refuse({ErrorCode::conflict,
                         "until authentication is enabled, changing users, roles and tokens "
                         "requires a client certificate; create one with `graftd cert new -client "
                         "NAME`, and pass -certs to nodes and clients"});
  }
  return lockout_of(before, after, visit.user());
}

Request swap_of(Revision before, const std::string& after) {
  KeyTransaction swap;
  swap.comparisons.push_back(
      {.keys = only(roster_key), .field = KeyField::revision, .number = before.value});
  swap.then.emplace_back(KeyValue{std::string(roster_key), after});
  return TransactionRequest{std::move(swap)};
}

// `lost`: somebody else has changed it since `before`.
void write_roster(const Errand& errand,
                  const RosterInForce& before,
                  const Roster& after,
                  const std::function<void()>& done,
                  const std::function<void()>& lost) {
  const std::string bytes = encode_roster(after);
  const std::string what = differences_of(before.roster, after);
  const auto take = [=](const Answer& answer) {
    const auto* decided = std::get_if<Decided>(&answer.outcome);
    if (decided == nullptr) {
      if (std::holds_alternative<Unknown>(answer.outcome)) {
        errand.visit->audit("outcome unknown: " + what);
      }
      return errand.fail(answer.outcome);
    }
    if (!decided->decision.held) {
      return lost();
    }
    errand.visit->audit(what);
    errand.visit->gate().warden().adopt(decided->revision, bytes);
    done();
  };
  outlets_of(errand).ask(swap_of(before.revision, bytes), errand.deadline, {}, take);
}

void hash_slowly(const Errand& errand,
                 std::string secret,
                 std::function<void(const std::string&)> done) {
  const auto hash = std::make_shared<std::string>();
  errand.visit->gate().work(
      Warden::Urgency::token,
      [hash, secret = std::move(secret)] { *hash = slow_hash(secret); },
      unless_refused(errand, [hash, done = std::move(done)] { done(*hash); }));
}

std::string password_hash_of(const Roster& roster, const std::string& user) {
  const auto found = roster.users.find(user);
  return found == roster.users.end() ? "" : found->second.password_hash;
}

Refused wrong_login() { return {ErrorCode::unauthenticated, "invalid user name or password"}; }

// To who has told the password of which `hash` is.
void give_login(const Errand& errand, const Login& login, const std::string& hash, TakeToken done) {
  const auto is_unchanged = [user = login.user, hash](const Roster& roster) {
    return password_hash_of(roster, user) == hash ? Admission() : wrong_login();
  };
  Gate& gate = errand.visit->gate();
  if (const Admission refusal = is_unchanged(gate.in_force().roster)) {
    return errand.fail(*refusal);
  }
  const WallInstant now = outlets_of(errand).wall();
  const auto shared = gate.shared_logins().find(login.user);
  if (login.shares_token && shared != gate.shared_logins().end() &&
      shared->second.kept.ends > now + login_time / 2) {
    errand.visit->audit("logged in with token " + shared->second.id);
    return done(NewToken(shared->second));
  }
  issue_token(errand,
              {.user = login.user, .ends = now + login_time, .of_login = true},
              is_unchanged,
              [&gate, shares = login.shares_token, done = std::move(done)](const NewToken& token) {
                if (shares) {
                  gate.shared_logins().insert_or_assign(token.kept.user, token);
                }
                done(token);
              });
}

}  // namespace

void read_roster(const Errand& errand, std::function<void(const RosterInForce&)> done) {
  errand.visit->gate().confirm(
      errand.deadline, unless_refused(errand, [errand, done = std::move(done)] {
        const auto in_force = errand.visit->gate().warden().in_force();
        const Admission refusal = errand.visit->judge();
        refusal ? errand.fail(errand.visit->refuse(*refusal)) : done(*in_force);
      }));
}

void change_roster(const Errand& errand, RosterEdit edit, std::function<void()> done) {
  read_roster(errand, [=](const RosterInForce& before) {
    Roster after = before.roster;
    Admission refusal = edit(after);
    if (!refusal && after == before.roster) {
      return done();
    }
    refusal = refusal ? refusal : refusal_of_change(*errand.visit, before.roster, after);
    if (refusal) {
      return errand.fail(*refusal);
    }
    std::erase_if(after.tokens, [now = outlets_of(errand).wall()](const auto& one) {
      return one.second.ends && *one.second.ends < now;
    });
    write_roster(errand, before, after, done, [=] {
      if (outlets_of(errand).now() >= errand.deadline) {
        return errand.fail(
            Refused{ErrorCode::busy, "users or roles were changed concurrently; try again"});
      }
      change_roster(errand, edit, done);
    });
  });
}

void hash_password(const Errand& errand,
                   std::string password,
                   std::function<void(const std::string& hash)> done) {
  if (password.size() < password_bytes_min || password.size() > password_bytes_max) {
    return errand.fail(Refused{ErrorCode::bad_request, "a password must be 8 to 1024 bytes long"});
  }
  hash_slowly(errand, std::move(password), std::move(done));
}

void issue_token(const Errand& errand, AccessToken token, RosterEdit before, TakeToken done) {
  const std::string id = random_secret().substr(0, token_id_digits);
  const std::string secret = random_secret();
  hash_slowly(errand, secret, [=](const std::string& hash) {
    NewToken made{.id = id, .text = id + "." + secret, .kept = token};
    made.kept.secret_hash = hash;
    const auto edit = [before, made](Roster& roster) {
      const Admission refusal = before(roster);
      return refusal ? refusal : add_token(roster, made.id, made.kept);
    };
    change_roster(errand, edit, [done, made] { done(made); });
  });
}

void log_in(const Errand& errand, Login login, TakeToken done) {
  if (login.password.size() > password_bytes_max) {
    return errand.fail(errand.visit->refuse(wrong_login()));
  }
  errand.visit->gate().search(unless_refused(errand, [=] {
    Gate& gate = errand.visit->gate();
    if (!gate.in_force().roster.closed) {
      return errand.fail(
          Refused{ErrorCode::conflict,
                  "authentication is not enabled because this cluster has no administrator"});
    }
    const std::string hash = password_hash_of(gate.in_force().roster, login.user);
    errand.visit->become(hash.empty() ? "" : login.user);  // what is no name may be a password
    const auto fits = std::make_shared<bool>(false);
    gate.work(
        Warden::Urgency::password,
        [fits, hash, password = login.password] { *fits = fits_slow_hash(password, hash); },
        unless_refused(errand, [=] {
          *fits ? give_login(errand, login, hash, done)
                : errand.fail(errand.visit->refuse(wrong_login()));
        }));
  }));
}

}  // namespace graftd
