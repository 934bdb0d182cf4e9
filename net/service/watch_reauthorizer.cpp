#include "net/service/watch_reauthorizer.hpp"

#include <chrono>
#include <iterator>
#include <utility>

namespace graftd::service {

namespace {

constexpr Duration token_check_interval = std::chrono::seconds(10);

}  // namespace

WatchReauthorizer::WatchReauthorizer(auth::AuthContext& context)
    : context_(context),
      auth_revision_(context.authorizer().current_state().revision),
      token_check_at_(context.authorizer().now() + token_check_interval) {}

WatchReauthorizer::Step WatchReauthorizer::check_next(Watches& watches) {
  if (watches.empty()) {
    return {};
  }
  const Revision auth_revision = context_.authorizer().current_state().revision;
  if (!next_id_ && auth_revision_ != auth_revision) {
    auth_revision_ = auth_revision;
    next_id_ = watches.begin()->first;
  }
  if (next_id_) {
    return check(watches, advance_pass(watches));
  }
  if (!context_.identity().has_token()) {
    return {};
  }
  const Instant now = context_.authorizer().now();
  if (now < token_check_at_) {
    return {.next_at = token_check_at_};
  }
  token_check_at_ = now + token_check_interval;
  return check(watches, watches.begin());  // One watch suffices to find an expired token.
}

WatchReauthorizer::Watches::iterator WatchReauthorizer::advance_pass(Watches& watches) {
  const auto watch = watches.lower_bound(*next_id_);
  next_id_.reset();
  if (watch != watches.end() && std::next(watch) != watches.end()) {
    next_id_ = std::next(watch)->first;
  }
  return watch;
}

WatchReauthorizer::Step WatchReauthorizer::check(Watches& watches, Watches::iterator watch) {
  if (watch == watches.end() || watch->second.state == WatchCursor::State::failed) {
    return {.has_worked = true};
  }
  auth::AuthOutcome allowed = context_.require_watch_access(watch->second.options.range);
  if (allowed) {
    return {.has_worked = true};
  }
  if (!next_id_ && std::next(watch) != watches.end()) {
    next_id_ = std::next(watch)->first;  // The token has expired for all.
  }
  return {.has_worked = true, .denied = &watch->second, .denial = std::move(allowed.error())};
}

}  // namespace graftd::service
