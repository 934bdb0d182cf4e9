#include "net/clients/activity.hpp"

#include <algorithm>
#include <utility>

namespace graftd::net {

namespace {

constexpr std::size_t periods_max = ErrorTable::periods;  // A minute, and the current period.
constexpr std::size_t slow_requests_max = 32;
constexpr int log_lines_per_period = 20;
constexpr int log_lines_per_client = 10;  // In one period, so that other clients are logged too.

constexpr Duration delay_min = std::chrono::milliseconds(100);

// Rough costs, which need only put loads into a sensible order.
constexpr std::uint64_t work_bytes_per_us = 32;
constexpr std::uint64_t item_weight_us = 20;  // Of a request, a watch or a lease.
// The rate below which the size of a request does not explain its duration.
constexpr std::uint64_t expected_bytes_per_us = 10;

std::uint64_t rank_of(const LoadTable::Entry& entry) {
  return entry.inherited_weight + entry.load.weight();
}

void vote(LoadTable::Entry& entry, std::string_view prefix, std::uint64_t weight) {
  if (prefix == entry.prefix) {
    entry.lead += weight;
  } else if (weight > entry.lead) {
    entry.prefix = prefix;
    entry.lead = weight - entry.lead;
  } else {
    entry.lead -= weight;
  }
}

// Returns the entry with the largest `field`, or an empty one if that field is 0 in all.
template <class Field>
LoadTable::Entry entry_with_most(const LoadTable& table, Field Load::* field) {
  LoadTable::Entry most;
  for (LoadTable::Entry& entry : table.heaviest()) {
    if (entry.load.*field > most.load.*field) {
      most = std::move(entry);
    }
  }
  return most;
}

bool is_console_poll(const RequestRecord& record) {
  return record.key.empty() && record.client->user_agent == console_user_agent &&
         record.method.starts_with("GET ") && !record.method.starts_with("GET /v1/kv");
}

}  // namespace

std::string_view activity_prefix(std::string_view key) {
  constexpr std::size_t prefix_bytes_max = 64;
  key = key.substr(0, prefix_bytes_max);
  if (const std::size_t first = key.find('/', 1); first != std::string_view::npos) {
    const std::size_t second = key.find('/', first + 1);
    return key.substr(0, (second != std::string_view::npos ? second : first) + 1);
  }
  if (key.empty() || key == std::string_view("\0", 1)) {
    return {};
  }
  return {key.begin(),
          std::find_if(key.begin() + 1, key.end(), [](char c) { return c >= '0' && c <= '9'; })};
}

Load& Load::operator+=(const Load& other) {
  requests += other.requests;
  bytes += other.bytes;
  time += other.time;
  work += other.work;
  leases += other.leases;
  watches += other.watches;
  watch_lag = std::max(watch_lag, other.watch_lag);
  watch_stall = std::max(watch_stall, other.watch_stall);
  return *this;
}

std::uint64_t Load::weight() const {
  return (requests + leases + watches) * item_weight_us + bytes / work_bytes_per_us +
         static_cast<std::uint64_t>((time + watch_stall).count());
}

// ---- Tables ----

std::optional<std::string> LoadTable::Entry::main_prefix() const {
  return lead > 0 && 4 * lead >= load.weight() ? std::optional(prefix) : std::nullopt;
}

LoadTable::Entry& LoadTable::find_or_insert(std::string_view name, const SharedClientName& client) {
  if (const auto found = entries_.find(name); found != entries_.end()) {
    return found->second;
  }
  if (entries_.size() >= 2 * kept) {
    std::vector<std::uint64_t> ranks;
    ranks.reserve(entries_.size());
    for (const auto& [key, entry] : entries_) {
      ranks.push_back(rank_of(entry));
    }
    std::ranges::nth_element(ranks, ranks.begin() + kept);
    evicted_weight_ = ranks[kept];
    std::erase_if(entries_,
                  [this](const auto& item) { return rank_of(item.second) <= evicted_weight_; });
  }
  return entries_.emplace(name, Entry{.client = client, .inherited_weight = evicted_weight_})
      .first->second;
}

LoadTable::Entry& LoadTable::add(std::string_view name,
                                 const Load& load,
                                 const SharedClientName& client,
                                 std::optional<std::string_view> prefix) {
  Entry& entry = find_or_insert(name, client);
  entry.load += load;
  if (prefix) {
    vote(entry, *prefix, load.weight());
  }
  return entry;
}

void LoadTable::add(const LoadTable& other) {
  for (const auto& [name, entry] : other.entries_) {
    vote(add(name, entry.load, entry.client), entry.prefix, entry.lead);
  }
}

Load LoadTable::load_of(std::string_view name) const {
  const auto found = entries_.find(name);
  return found == entries_.end() ? Load{} : found->second.load;
}

std::vector<LoadTable::Entry> LoadTable::heaviest() const {
  std::vector<Entry> entries;
  for (const auto& [name, entry] : entries_) {
    entries.emplace_back(entry).name = name;
  }
  std::ranges::sort(
      entries, std::greater(), [](const Entry& entry) { return entry.load.weight(); });
  return entries;
}

LoadTable::Entry& LoadTables::add(const SharedClientName& client,
                                  std::string_view key,
                                  const Load& load) {
  if (key.empty()) {
    return clients.add(client->id, load, client);
  }
  const std::string_view prefix = activity_prefix(key);
  prefixes.add(prefix, load);
  return clients.add(client->id, load, client, prefix);
}

void LoadTables::add(const LoadTables& other) {
  clients.add(other.clients);
  prefixes.add(other.prefixes);
}

// ---- Activity ----

void Activity::add(const RequestRecord& record) {
  if (is_console_poll(record)) {
    return;
  }
  const Duration time = record.stages.total();
  Load load{.requests = record.requests,
            .bytes = record.request_bytes + record.response_bytes,
            .time = time,
            .leases = record.leases};
  // A request for one key spends Stage::apply waiting for the work of others.
  load.work = Duration(load.bytes / work_bytes_per_us) +
              (record.range_end.empty() ? Duration{} : record.stages[Stage::apply]);
  std::unique_lock lock(mutex_);
  Period& period = periods_.front();
  LoadTable::Entry& client = period.tables.add(record.client, record.key, load);
  if (!record.key.empty() || record.is_write) {
    Latencies& latencies = period.latencies[record.is_write ? 1 : 0];
    ++latencies.requests;
    latencies.time += time;
    if (time >= delay_min + Duration(load.bytes / expected_bytes_per_us)) {
      ++latencies.delays.requests;
      latencies.delays.stages += record.stages;
    }
  }
  const bool is_slow_apply = record.stages[Stage::apply] >= options_.slow_apply;
  if (is_slow_apply) {
    ++slow_applies_;
  }
  if (!options_.log_slow || (time < options_.slow_request && !is_slow_apply)) {
    return;
  }
  if (period.log_lines >= log_lines_per_period || client.log_lines >= log_lines_per_client) {
    ++suppressed_;
    return;
  }
  ++period.log_lines;
  ++client.log_lines;
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  slow_requests_.push_back({WallInstant(std::chrono::duration_cast<Duration>(now)), record});
  if (slow_requests_.size() > slow_requests_max) {
    slow_requests_.pop_front();
  }
  const std::uint64_t suppressed = std::exchange(suppressed_, 0);
  lock.unlock();
  options_.log_slow(record, suppressed);
}

void Activity::add_stream(const RequestRecord& record, const Load& load) {
  if (is_console_poll(record)) {
    return;
  }
  const std::scoped_lock lock(mutex_);
  periods_.front().tables.add(record.client, record.key, load);
}

void Activity::add_error(const RequestRecord& record, const ClientError& error) {
  std::string request = record.method.empty() ? "a request" : record.method;
  // The key of a stream is only its first one, and the HTTP API has the key in its path.
  if (!record.key.empty() && !record.is_stream && !request.ends_with("/" + record.key)) {
    request += " " + record.key;
  }
  const std::scoped_lock lock(mutex_);
  errors_.add(record.client, request, error);
}

void Activity::log_access(const RequestRecord& record) const {
  if (options_.log_access) {
    options_.log_access(record);
  }
}

void Activity::set_watches(std::uint64_t source, LoadTables watches) {
  const std::scoped_lock lock(mutex_);
  watches_[source] = std::move(watches);
}

void Activity::on_tick(Instant now, bool is_disturbed) {
  const std::scoped_lock lock(mutex_);
  periods_.front().is_disturbed |= is_disturbed;
  period_start_ = period_start_.value_or(now);
  if (now - *period_start_ < period_length) {
    return;
  }
  period_start_ = now;
  errors_.end_period(periods_.front().is_disturbed, [this](const ClientName& client) {
    return periods_.front().tables.clients.load_of(client.id).requests > 0;
  });
  periods_.emplace_front().is_disturbed = is_disturbed;
  periods_.resize(std::min(periods_.size(), periods_max));
  outliers_ = {.persistent_errors = errors_.entries()};
  std::erase_if(outliers_.persistent_errors, std::not_fn(&ErrorTable::Entry::is_persistent));
  find_delays();
  find_heaviest_clients();
}

// The delayed requests must be a twentieth of their kind, so that one short stall does not count.
void Activity::find_delays() {
  for (std::size_t age = 1; age <= 5 && age < periods_.size(); ++age) {
    bool is_delayed = false;
    for (const auto& [requests, time, delays] : periods_[age].latencies) {
      if (!periods_[age].is_disturbed && requests > 0 && 20 * delays.requests >= requests &&
          2 * delays.stages.total() >= time) {
        is_delayed = true;
        outliers_.delays.requests += delays.requests;
        outliers_.delays.stages += delays.stages;
      }
    }
    outliers_.delayed_periods += is_delayed ? 1 : 0;
    if (age == 2 && outliers_.delayed_periods == 0) {
      return;
    }
  }
}

void Activity::find_heaviest_clients() {
  LoadTable recent = periods_[1].tables.clients;
  recent.add(periods_.size() > 2 ? periods_[2].tables.clients : LoadTable());
  for (LoadTable::Entry& entry : recent.heaviest()) {
    const std::optional<std::string> prefix = entry.main_prefix();
    std::array<Load, 5> loads{};
    for (std::size_t age = 1; age <= loads.size() && age < periods_.size(); ++age) {
      loads[age - 1] = periods_[age].tables.clients.load_of(entry.name);
    }
    std::ranges::sort(loads, {}, &Load::work);
    entry.load = loads[loads.size() / 2];
    if (entry.load.work > outliers_.busiest.load.work) {
      entry.lead = prefix ? entry.load.weight() : 0;
      outliers_.busiest = std::move(entry);
    }
  }
  LoadTable minute;
  for (const Period& period : periods_) {
    minute.add(period.tables.clients);
  }
  outliers_.most_leases = entry_with_most(minute, &Load::leases);
}

Activity::Summary Activity::summarize() const {
  const std::scoped_lock lock(mutex_);
  Summary summary{.slow_requests = slow_requests_, .errors = errors_.entries()};
  for (const Period& period : periods_) {
    summary.tables.add(period.tables);
  }
  for (const auto& [source, watches] : watches_) {
    summary.tables.add(watches);
  }
  return summary;
}

std::map<std::string, std::uint64_t> Activity::error_totals() const {
  const std::scoped_lock lock(mutex_);
  return errors_.totals();
}

Activity::Outliers Activity::outliers() const {
  const std::scoped_lock lock(mutex_);
  Outliers outliers = outliers_;
  LoadTable watchers;
  for (const auto& [source, watches] : watches_) {
    watchers.add(watches.clients);
  }
  outliers.most_stalled = entry_with_most(watchers, &Load::watch_stall);
  return outliers;
}

}  // namespace graftd::net
