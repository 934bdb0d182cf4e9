#include "net/auth/auth_service.hpp"

#include <utility>

namespace graftd {

Warden::Warden(Encryption encryption, std::function<void(const Audit&)> tell)
    : encryption_(encryption), tell_(std::move(tell)) {}

void Warden::adopt(Revision revision, std::string_view bytes) {
  if (revision.value <= revision_) {
    return;
  }
  RosterInForce next{.revision = revision, .roster = decode_roster(bytes)};
  for (const auto& [name, user] : next.roster.users) {
    next.rights.emplace(name, rights_of(next.roster, user));
  }
  {
    const std::lock_guard lock(mutex_);
    if (revision.value <= revision_) {
      return;
    }
    in_force_ = std::make_shared<RosterInForce>(std::move(next));
    revision_ = revision.value;
  }
  changed_();
}

std::shared_ptr<const RosterInForce> Warden::in_force() const {
  const std::lock_guard lock(mutex_);
  return in_force_;
}

bool Warden::work(Urgency urgency, std::function<void()> slow) {
  return hasher_.submit(
      std::move(slow),
      urgency == Urgency::token ? Worker::Priority::high : Worker::Priority::normal);
}

void Warden::stop_working() { hasher_.stop(); }

void Warden::audit(const Audit& audit, Instant now) {
  std::size_t before = 0;
  {
    const std::lock_guard lock(mutex_);
    if (now - second_began_ >= std::chrono::seconds(1)) {
      second_began_ = now;
      before = std::exchange(refusals_, 0);
    }
    if (!audit.allowed && ++refusals_ > refusals_max) {
      return;
    }
  }
  if (before > refusals_max) {
    tell_({.what = std::to_string(before - refusals_max) + " more requests",
           .why = "too many in one second to log individually"});
  }
  tell_(audit);
}

}  // namespace graftd
