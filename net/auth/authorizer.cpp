#include "net/auth/authorizer.hpp"

#include "net/auth/auth_context.hpp"
#include "net/password_hash.hpp"

#include <algorithm>
#include <utility>

namespace graftd {
namespace {

Refused crowded() {
  return {ErrorCode::busy, "too many authentication attempts are pending; try again later"};
}

// The replica is deterministic, so the randomness comes from here. Random IDs cannot be guessed,
// and are not issued again after a restore.
void draw_lease_id(Request& request) {
  auto* wrapped = std::get_if<TransactionRequest>(&request);
  if (wrapped == nullptr) {
    return;
  }
  KeyTransaction& transaction = wrapped->transaction;
  const auto grants = [](const std::vector<Operation>& operations) {
    return !operations.empty() && std::holds_alternative<GrantLease>(operations.front());
  };
  if (grants(transaction.then) || grants(transaction.otherwise)) {
    transaction.new_lease_id = {1 + secure_random_number() % (json_safe_limit - 1)};
  }
}

}  // namespace

const RosterInForce& Gate::in_force() {
  if (in_force_ == nullptr || in_force_->revision != warden_.revision()) {
    in_force_ = warden_.in_force();
    const auto& tokens = in_force_->roster.tokens;
    std::map<std::string, std::string> before = std::exchange(secrets_, {});
    for (const auto& [id, token] : tokens) {
      secrets_.insert(before.extract(token.secret_hash));
    }
    std::erase_if(shared_logins_, [&](const auto& one) { return !tokens.contains(one.second.id); });
  }
  return *in_force_;
}

void Gate::ask(Visit* visit, Request&& request, Instant deadline, AskedBy&& by, TakeAnswer&& done) {
  const bool reaches_roster = visit != nullptr && visit->need() == Need::admin;
  if (!reaches_roster && !keep_off_roster(request)) {
    return answer({ErrorCode::bad_request, "a key must have at least one character"},
                  std::move(done));
  }
  draw_lease_id(request);
  if (visit == nullptr) {
    return outlets_.ask(std::move(request), deadline, std::move(by), std::move(done));
  }
  visit->ask({std::move(request), deadline, std::move(by), std::move(done)});
}

void Gate::answer(Refused refusal, TakeAnswer done) {
  outlets_.post(
      [refusal = std::move(refusal), done = std::move(done)] { done({.outcome = refusal}); });
}

void Gate::confirm(Instant deadline, TakeAdmission done) {
  auto take = [this, done = std::move(done)](const Answer& answer) {
    if (const auto* found = std::get_if<Found>(&answer.outcome)) {
      warden_.adopt(found->revision, found->value);
    } else if (const auto* refused = std::get_if<Refused>(&answer.outcome)) {
      return done(*refused);
    } else if (!std::holds_alternative<Missing>(answer.outcome)) {
      return done(Refused{ErrorCode::no_quorum,
                          "timed out waiting for a leader to confirm the current permissions"});
    }
    warden_.note_caught_up();
    done(std::nullopt);
  };
  outlets_.ask(GetRequest{std::string(roster_key)}, deadline, {}, std::move(take));
}

void Gate::search(TakeAdmission done) {
  if (searches_ >= searches_max) {
    return done(crowded());
  }
  ++searches_;
  confirm(outlets_.now() + search_timeout,
          [this, done = std::move(done)](const Admission& failure) {
            --searches_;
            done(failure);
          });
}

std::optional<bool> Gate::knows_secret(std::string_view secret, const std::string& hash) const {
  const auto found = secrets_.find(hash);
  return found == secrets_.end() ? std::nullopt : std::optional(same_secret(secret, found->second));
}

// A thousand connections that come with one token cost one hash.
void Gate::try_secret(const std::string& secret, const std::string& hash, TakeAdmission done) {
  std::vector<TakeAdmission>& waiting = tried_[hash + secret];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) {
    return;
  }
  const auto fits = std::make_shared<bool>(false);
  work(
      Warden::Urgency::token,
      [fits, secret, hash] { *fits = fits_slow_hash(secret, hash); },
      [this, fits, secret, hash](const Admission& failure) {
        if (*fits) {
          secrets_[hash] = secret;
        }
        const auto all = tried_.extract(hash + secret);
        for (const TakeAdmission& one : all.mapped()) {
          one(failure);
        }
      });
}

// `done` stays on this thread, with all that it holds.
void Gate::work(Warden::Urgency urgency, std::function<void()> slow, TakeAdmission done) {
  const std::uint64_t number = ++last_work_;
  const bool is_taken = warden_.work(urgency, [this, number, slow = std::move(slow)] {
    slow();
    outlets_.post([this, number] { works_.extract(number).mapped()(std::nullopt); });
  });
  if (!is_taken) {
    return done(crowded());
  }
  works_.emplace(number, std::move(done));
}

void Gate::remember(const std::shared_ptr<Visit>& visit) {
  if (streams_.size() > 2 * streams_alive_) {
    std::erase_if(streams_, [](const auto& one) { return one.expired(); });
    streams_alive_ = streams_.size();
  }
  streams_.push_back(visit);
}

void Gate::judge_again() {
  for (const std::weak_ptr<Visit>& one : std::vector(streams_)) {
    if (const std::shared_ptr<Visit> visit = one.lock()) {
      visit->judge_again();
    }
  }
}

}  // namespace graftd
