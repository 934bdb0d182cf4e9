#include "net/clients/budget_shortages.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cstddef>

namespace graftd::net::accounting {

namespace {

// Returns true if ClientBudgetOptions::flag raises the limit of `resource`.
constexpr bool grows_with_memory(Resource resource) {
  return is_released_by_eviction(resource) && resource != Resource::connections;
}

std::string describe_amount(Resource resource, std::size_t limit) {
  switch (resource) {
    case Resource::memory:
      return fmt::format("{} MiB of memory", limit >> 20);
    case Resource::request_bytes:
      return fmt::format("{} MiB of requests in progress", limit >> 20);
    case Resource::requests:
      return fmt::format("{} requests in progress", limit);
    case Resource::connections:
    case Resource::streams:
    case Resource::watches:
      break;
  }
  return fmt::format("{} {}", limit, name_of(resource));
}

}  // namespace

void ShortageReporter::record_refusal(const Consumer& consumer, Resource scarce) {
  ++refusals_[scarce];
  log_shortage(consumer, scarce, "delayed or refused", next_refusal_log_at_[counter_of(scarce)]);
}

void ShortageReporter::record_eviction(const Consumer& consumer, Resource scarce) {
  ++evictions_[scarce];
  log_shortage(consumer, scarce, "disconnected", next_eviction_log_at_[counter_of(scarce)]);
}

std::string ShortageReporter::describe_refusal(const Consumer& consumer, Resource scarce) const {
  const std::string limit = describe_limit(consumer.sum(), scarce);
  if (consumer.trust == Trust::anonymous) {
    return fmt::format(
        "clients without credentials have reached their limit of {}; authenticate "
        "first, or try again later",
        limit);
  }
  const std::string& flag = options_.flag;
  const bool is_adjustable = !flag.empty() && grows_with_memory(scarce);
  const std::string advice = is_adjustable ? ", or raise " + flag : "";
  if (scarce == Resource::watches && !memory_.has_lasting_room(watch_percent)) {
    return "there is no memory for more watches; try again later" + advice;
  }
  return fmt::format("clients have reached the limit of {}; try again later{}", limit, advice);
}

// The operator has configured the memory of all connections together.
std::string ShortageReporter::describe_limit(Sum sum, Resource resource) const {
  const bool includes_reserve = sum == authenticated_sum && resource == Resource::memory;
  const std::size_t reserve = includes_reserve ? options_.anonymous_limits.memory : 0;
  return describe_amount(resource, ledger_.limit(sum, resource) + reserve);
}

void ShortageReporter::log_shortage(const Consumer& consumer,
                                    Resource scarce,
                                    std::string_view consequence,
                                    Clock::time_point& next_log_at) {
  const Clock::time_point now = options_.now();
  if (!options_.logger || now < next_log_at) {
    return;
  }
  next_log_at = now + std::chrono::minutes(1);
  const bool is_adjustable =
      consumer.trust != Trust::anonymous && !options_.flag.empty() && grows_with_memory(scarce);
  const char* clients =
      consumer.trust == Trust::anonymous ? "clients without credentials" : "clients";
  const std::string client = consumer.user.empty()
                                 ? consumer.address
                                 : fmt::format("user {} at {}", consumer.user, consumer.address);
  const std::string advice = is_adjustable ? "; to allow more, raise " + options_.flag : "";
  options_.logger(
      fmt::format("{} have reached the limit of {}, so {} was {}; {} refusals and {} "
                  "disconnections so far{}",
                  clients,
                  describe_limit(consumer.sum(), scarce),
                  client,
                  consequence,
                  refusals_[scarce],
                  evictions_[scarce],
                  advice));
}

}  // namespace graftd::net::accounting
