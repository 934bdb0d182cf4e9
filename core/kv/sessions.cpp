#include "core/kv/sessions.hpp"

#include "core/bytes.hpp"
#include "core/ensure.hpp"
#include "core/entry.hpp"

#include <algorithm>
#include <utility>

namespace graftd::kv {

namespace {

// A distinct odd multiplier for each field makes the sum depend on which field has which value.
constexpr std::uint64_t multipliers[] = {
    0x9e3779b97f4a7c15U, 0xd1342543de82ef95U, 0xbf58476d1ce4e5b9U, 0x94d049bb133111ebU};

std::uint64_t to_unsigned(std::int64_t number) { return static_cast<std::uint64_t>(number); }

std::string format_session_key(const SessionKey& key) {
  return key.client + ":" + std::to_string(key.sequence);
}

Sessions::Rejected expired_error(const SessionKey& key) {
  return {"the session of client " + key.client +
          " has expired or was evicted, so it is unknown whether " + format_session_key(key) +
          " was applied earlier; read the keys to check, then use a new client name"};
}

Sessions::Rejected too_old_error(const SessionKey& key, std::uint64_t highest_sequence) {
  return {
      "sequence number " + std::to_string(key.sequence) + " of client " + key.client +
      " is too old: the latest is " + std::to_string(highest_sequence) + " and only the last " +
      std::to_string(Sessions::sequence_window) +
      " are kept, so it is unknown whether it was applied earlier; this attempt was not applied"};
}

Sessions::Rejected sequence_reused_error(const SessionKey& key) {
  return {format_session_key(key) +
          " was already used for a different write; this write was not applied: use a new sequence "
          "number for each write"};
}

}  // namespace

Sessions::CheckResult Sessions::register_write(Index index,
                                               const SessionWrite& command,
                                               const HashKey& hash_key,
                                               OwnerId owner) {
  time_us_ = std::max(time_us_, command.stamp.time_us);
  expire_idle(command.stamp);
  const std::string& client = command.key.client;
  auto found = sessions_.find(client);
  if (found == sessions_.end()) {
    if (expired_.may_contain(digest_of(client))) {
      return expired_error(command.key);
    }
    while (!sessions_.empty() && sessions_.size() >= command.stamp.sessions_max) {
      expire(choose_eviction(), command.stamp);
    }
    found = sessions_.try_emplace(client).first;
    found->second.owner = owner;
  } else {
    digest_ -= digest_of_session(client, found->second).value;
    by_last_use_.erase(found->second.last_used_index);
    by_owner_[found->second.owner].erase(found->second.last_used_index);
  }
  Session& session = found->second;
  session.last_used_index = index;
  session.last_used_us = time_us_;
  ensure(by_last_use_.emplace(index, client).second, "each log entry is registered only once");
  by_owner_[session.owner].insert(index);
  CheckResult result =
      register_in_session(session, index, command, digest_of_write(command, hash_key));
  digest_ += digest_of_session(client, session).value;
  return result;
}

Sessions::CheckResult Sessions::register_in_session(Session& session,
                                                    Index index,
                                                    const SessionWrite& command,
                                                    Digest write_digest) {
  const std::uint64_t sequence = command.key.sequence;
  const auto pos = session.find(sequence);
  if (pos != session.writes.end() && pos->sequence == sequence) {
    if (pos->digest != write_digest) {
      return sequence_reused_error(command.key);
    }
    return Duplicate{pos->index, pos->result};
  }
  if (session.highest_sequence >= sequence_window &&
      sequence <= session.highest_sequence - sequence_window) {
    return too_old_error(command.key, session.highest_sequence);
  }
  session.add(pos, {.sequence = sequence, .digest = write_digest, .index = index});
  session.trim_to_window();
  return NewWrite{};
}

void Sessions::cache_result(const SessionKey& key, const CachedResult& result) {
  Session& session = sessions_.at(key.client);
  const auto pos = session.find(key.sequence);
  ensure(pos != session.writes.end() && pos->sequence == key.sequence,
         "a result is cached only for a registered write");
  digest_ -= digest_of_session(key.client, session).value;
  session.writes_digest -= digest_of_applied(*pos).value;
  pos->result = result;
  session.writes_digest += digest_of_applied(*pos).value;
  digest_ += digest_of_session(key.client, session).value;
}

std::vector<Sessions::AppliedWrite>::iterator Sessions::Session::find(std::uint64_t sequence) {
  return std::ranges::lower_bound(writes, sequence, {}, &AppliedWrite::sequence);
}

void Sessions::Session::add(std::vector<AppliedWrite>::iterator pos, const AppliedWrite& write) {
  highest_sequence = std::max(highest_sequence, write.sequence);
  writes_digest += digest_of_applied(write).value;
  writes.insert(pos, write);
}

void Sessions::Session::trim_to_window() {
  const auto first_kept =
      find(highest_sequence >= sequence_window ? highest_sequence - sequence_window + 1 : 0);
  for (auto it = writes.begin(); it != first_kept; ++it) {
    writes_digest -= digest_of_applied(*it).value;
  }
  writes.erase(writes.begin(), first_kept);
}

void Sessions::expire_idle(const SessionStamp& stamp) {
  while (!by_last_use_.empty() &&
         time_us_ - sessions_.at(by_last_use_.begin()->second).last_used_us > stamp.ttl_us) {
    expire(by_last_use_.begin()->first, stamp);
  }
}

// Among owners with equally many sessions, the least recently used session gives way.
Index Sessions::choose_eviction() const {
  const auto largest = std::ranges::max_element(by_owner_, [](const auto& a, const auto& b) {
    return a.second.size() != b.second.size() ? a.second.size() < b.second.size()
                                              : *a.second.begin() > *b.second.begin();
  });
  return *largest->second.begin();
}

void Sessions::expire(Index last_used, const SessionStamp& stamp) {
  const auto session = sessions_.find(by_last_use_.at(last_used));
  const auto owned = by_owner_.find(session->second.owner);
  owned->second.erase(last_used);
  if (owned->second.empty()) {
    by_owner_.erase(owned);
  }
  digest_ -= digest_of_session(session->first, session->second).value;
  expired_.add(digest_of(session->first), time_us_, stamp.ttl_us);
  if (session->second.saved) {
    expired_since_drain_.push_back(session->first);
  }
  sessions_.erase(session);
  by_last_use_.erase(last_used);
}

Digest Sessions::digest_of_applied(const AppliedWrite& write) {
  const Digest digest = digest_of(
      {},
      {write.digest.value + write.sequence * multipliers[0] + write.index.value * multipliers[1]});
  return write.result ? digest_of({},
                                  {digest.value + write.result->revision.value * multipliers[0] +
                                   write.result->granted_lease.value * multipliers[1] +
                                   encode_flags(*write.result) * multipliers[2]})
                      : digest;
}

// Covers everything that encode_session() writes, in time independent of the number of writes.
Digest Sessions::digest_of_session(std::string_view client, const Session& session) {
  return digest_of(
      client,
      {session.owner.value + session.last_used_index.value * multipliers[0] +
       to_unsigned(session.last_used_us) * multipliers[1] +
       session.highest_sequence * multipliers[2] + session.writes_digest * multipliers[3]});
}

std::uint64_t Sessions::digest_of_clock() const {
  const ExpiredSessionFilter::Counters& counters = expired_.counters();
  const std::uint64_t sum =
      to_unsigned(time_us_) * multipliers[0] + counters.generation * multipliers[1] +
      counters.name_count * multipliers[2] + to_unsigned(counters.started_us) * multipliers[3];
  return sum == 0 ? 0 : digest_of("clock", {sum}).value;
}

}  // namespace graftd::kv
