#include "cmd/migrate/migration.hpp"

#include "cmd/migrate/etcd_source.hpp"
#include "cmd/migrate/lease_keeper.hpp"
#include "cmd/migrate/target.hpp"
#include "net/base64.hpp"

#include <fmt/core.h>

#include <chrono>
#include <set>
#include <thread>

namespace graftd::migrate {
namespace {

constexpr std::uint64_t warnings_max = 20;
constexpr Duration watch_retry_delay = std::chrono::milliseconds(100);
// Well below the five minutes of history that Kubernetes keeps.
constexpr Duration catch_up_interval = std::chrono::seconds(10);
// A single failure is not worth a warning, because the next attempt uses another etcd member.
constexpr std::uint64_t watch_failures_before_warning = 10;

class Migration {
 public:
  Migration(const Options& options, cli::ClusterClient& cluster, const Callbacks& callbacks)
      : callbacks_(callbacks),
        overwrite_(options.overwrite),
        source_(options.source_endpoints, options.timeout),
        target_(cluster),
        leases_(options.target_endpoints) {}

  [[noreturn]] void run() {
    if (!overwrite_ && !target_.list_keys("", "").empty()) {
      throw TargetNotEmpty(
          "the target store is not empty; use -overwrite to replace its contents (deletes keys "
          "that are not in etcd)");
    }
    for (bool is_first = true;; is_first = false) {
      try {
        if (!is_first) {
          callbacks_.on_warning(
              "etcd compacted revisions that were not copied yet; copying all keys again");
        }
        copy_all_keys();
        mirror_changes();
      } catch (const EtcdSource::Compacted&) {
      }
    }
  }

 private:
  // Copies all keys in key order, and deletes the keys that exist only in the target. The keys
  // before `start_key` are always those of copied_revision_. That revision advances during a long
  // copy, because etcd would compact the initial one.
  void copy_all_keys() {
    std::uint64_t count = 0;
    std::string start_key;
    copied_revision_ = 0;
    auto caught_up_at = std::chrono::steady_clock::now();
    for (RangePage page{.more = true}; page.more;) {
      if (std::chrono::steady_clock::now() - caught_up_at >= catch_up_interval) {
        catch_up_to(page.revision);
        caught_up_at = std::chrono::steady_clock::now();
      }
      page = source_.read_range(start_key, copied_revision_);
      copied_revision_ = copied_revision_ == 0 ? page.revision : copied_revision_;
      const std::string end_key = page.more ? key_after(page.kvs.back().key) : "";
      delete_extra_keys(page, start_key, end_key);
      for (const KeyValue& kv : page.kvs) {
        put(kv);
      }
      count += page.kvs.size();
      start_key = end_key;
    }
    target_.flush();
    const std::int64_t revision = copied_revision_;
    callbacks_.on_progress(
        {{"copied", count}, {"revision", revision}},
        fmt::format(
            "copied {}{} at etcd revision {}", count, count == 1 ? " key" : " keys", revision));
  }

  // Applies etcd's changes through `revision`, or as many as one watch delivers.
  void catch_up_to(std::int64_t revision) {
    if (copied_revision_ >= revision) {
      return;
    }
    target_.flush();
    source_.watch(copied_revision_ + 1, [&](const WatchBatch& batch) {
      apply_batch(batch);
      return copied_revision_ < revision;
    });
  }

  // Watches etcd and applies its changes, reconnecting as often as necessary. Warns once per
  // outage.
  [[noreturn]] void mirror_changes() {
    std::uint64_t failure_count = 0;  // Consecutive watches to which etcd did not respond.
    for (;;) {
      bool has_response = false;
      source_.watch(copied_revision_ + 1, [&](const WatchBatch& batch) {
        has_response = true;
        apply_batch(batch);
        report_if_caught_up(batch);
        return true;
      });
      failure_count = has_response ? 0 : failure_count + 1;
      if (failure_count == watch_failures_before_warning) {
        callbacks_.on_warning(fmt::format(
            "cannot watch etcd (-from); changes after revision {} are not copied yet; retrying",
            copied_revision_));
      }
      if (!has_response) {
        std::this_thread::sleep_for(watch_retry_delay);
      }
    }
  }

  // Deletes the target's keys in [start_key, end_key) that are not in `page`.
  void delete_extra_keys(const RangePage& page,
                         const std::string& start_key,
                         const std::string& end_key) {
    std::set<std::string> source_keys;
    for (const KeyValue& kv : page.kvs) {
      source_keys.insert(kv.key);
    }
    std::string begin = start_key;
    for (std::vector<std::string> target_keys = target_.list_keys(begin, end_key);
         !target_keys.empty();) {
      for (const std::string& key : target_keys) {
        if (!source_keys.contains(key)) {
          target_.delete_key(key);
        }
      }
      begin = key_after(target_keys.back());
      target_keys = target_.list_keys(begin, end_key);
    }
    target_.flush();
  }

  // Buffers a put, after granting the key's lease in the target if necessary.
  void put(KeyValue kv) {
    if (!kv.lease.empty() && !leases_.contains(kv.lease)) {
      if (const auto seconds = source_.granted_ttl_seconds(kv.lease)) {
        target_.grant(kv.lease, *seconds);
        leases_.add(kv.lease, std::chrono::seconds(*seconds));
      } else {
        kv.lease.clear();  // The lease has just expired; the watch will deliver the key's deletion.
      }
    }
    if (!target_.put(kv) && ++skipped_count_ <= warnings_max) {
      callbacks_.on_warning(fmt::format("skipped {}: exceeds the size limit",
                                        net::decode_base64(kv.key).value_or(kv.key)));
    }
  }

  // Applies the events so that the changes of one etcd revision go into one transaction, if they
  // fit.
  void apply_batch(const WatchBatch& batch) {
    const std::vector<WatchEvent>& events = batch.events;
    for (std::size_t begin = 0; begin < events.size();) {
      std::size_t end = begin;
      bool has_no_overlap = true;
      for (; end < events.size() && events[end].revision == events[begin].revision; ++end) {
        has_no_overlap = has_no_overlap && !target_.is_buffered(events[end].kv.key);
      }
      if (!has_no_overlap || !target_.has_capacity(end - begin)) {
        target_.flush();
      }
      for (; begin < end; ++begin) {
        events[begin].is_delete ? target_.delete_key(events[begin].kv.key) : put(events[begin].kv);
      }
      copied_revision_ = events[begin - 1].revision;
    }
    target_.flush();
  }

  void report_if_caught_up(const WatchBatch& batch) {
    if (copied_revision_ >= batch.revision && reported_revision_ != copied_revision_) {
      reported_revision_ = copied_revision_;
      callbacks_.on_progress({{"in_step", true}, {"revision", copied_revision_}},
                             fmt::format("caught up to etcd revision {}", copied_revision_));
    }
  }

  const Callbacks& callbacks_;
  const bool overwrite_;
  EtcdSource source_;
  Target target_;
  LeaseKeeper leases_;
  std::int64_t copied_revision_ = 0;  // All changes up to this etcd revision are copied.
  std::int64_t reported_revision_ = 0;
  std::uint64_t skipped_count_ = 0;
};

}  // namespace

void run_migration(const Options& options,
                   cli::ClusterClient& cluster,
                   const Callbacks& callbacks) {
  Migration(options, cluster, callbacks).run();
}

}  // namespace graftd::migrate
