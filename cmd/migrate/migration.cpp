#include "cmd/migrate/migration.hpp"

#include "cmd/migrate/etcd_source.hpp"
#include "cmd/migrate/lease_keeper.hpp"
#include "cmd/migrate/target.hpp"
#include "net/base64.hpp"

#include <chrono>
#include <set>
#include <stdexcept>

namespace graftd {
namespace {

constexpr std::uint64_t warnings_max = 20;

class Migration {
 public:
  Migration(const MigrationOptions& options, Caller& caller, const MigrationWorld& world)
      : world_(world),
        overwrite_(options.overwrite),
        from_(options.from, options.timeout),
        to_(caller),
        leases_(options.to) {}

  [[noreturn]] void go_on() {
    if (!overwrite_ && !to_.keys("", "").empty()) {
      throw std::runtime_error(
          "the target store is not empty; use -overwrite to replace its contents (deletes keys "
          "that are not in etcd)");
    }
    for (bool is_first = true;; is_first = false) {
      try {
        if (!is_first) {
          world_.warn("etcd compacted revisions that were not copied yet; copying all keys again");
        }
        copy();
        for (;;) {
          from_.follow(done_ + 1, [this](const EtcdNews& news) { take(news); });
        }
      } catch (const EtcdSource::Compacted&) {
      }
    }
  }

 private:
  // All as it was at one moment, in the order of the keys; what is only here goes.
  void copy() {
    std::uint64_t count = 0;
    std::string from;
    std::int64_t revision = 0;
    for (EtcdPage page{.more = true}; page.more;) {
      page = from_.read(from, revision);
      revision = revision == 0 ? page.revision : revision;
      const std::string to = page.more ? key_after(page.pairs.back().key) : "";
      erase_others(page, from, to);
      for (const EtcdPair& pair : page.pairs) {
        put(pair);
      }
      count += page.pairs.size();
      from = to;
    }
    to_.flush();
    done_ = revision;
    world_.tell({{"copied", count}, {"revision", revision}},
                "copied " + std::to_string(count) + (count == 1 ? " key" : " keys") +
                    " at etcd revision " + std::to_string(revision));
  }

  void erase_others(const EtcdPage& page, const std::string& from, const std::string& to) {
    std::set<std::string> there;
    for (const EtcdPair& pair : page.pairs) {
      there.insert(pair.key);
    }
    std::string begin = from;
    for (std::vector<std::string> here = to_.keys(begin, to); !here.empty();) {
      for (const std::string& key : here) {
        if (!there.contains(key)) {
          to_.erase(key);
        }
      }
      begin = key_after(here.back());
      here = to_.keys(begin, to);
    }
    to_.flush();
  }

  void put(EtcdPair pair) {
    if (!pair.lease.empty() && !leases_.has(pair.lease)) {
      if (const auto seconds = from_.lease_seconds(pair.lease)) {
        to_.grant(pair.lease, *seconds);
        leases_.keep(pair.lease, std::chrono::seconds(*seconds));
      } else {
        pair.lease.clear();  // it ends just now; that the key goes is told next
      }
    }
    if (!to_.put(pair) && ++refused_ <= warnings_max) {
      world_.warn("skipped " + decode_base64(pair.key).value_or(pair.key) +
                  ": exceeds the size limit");
    }
  }

  // What one transaction did in etcd is one here, too.
  void take(const EtcdNews& news) {
    const std::vector<EtcdChange>& changes = news.changes;
    for (std::size_t begin = 0; begin < changes.size();) {
      std::size_t end = begin;
      bool is_new = true;
      for (; end < changes.size() && changes[end].revision == changes[begin].revision; ++end) {
        is_new = is_new && !to_.holds(changes[end].pair.key);
      }
      if (!is_new || !to_.has_room(end - begin)) {
        to_.flush();
      }
      for (; begin < end; ++begin) {
        changes[begin].is_gone ? to_.erase(changes[begin].pair.key) : put(changes[begin].pair);
      }
      done_ = changes[begin - 1].revision;
    }
    to_.flush();
    if (done_ >= news.revision && told_ != done_) {
      told_ = done_;
      world_.tell({{"in_step", true}, {"revision", done_}},
                  "caught up to etcd revision " + std::to_string(done_));
    }
  }

  const MigrationWorld& world_;
  const bool overwrite_;
  EtcdSource from_;
  MigrationTarget to_;
  LeaseKeeper leases_;
  std::int64_t done_ = 0;  // the revision of etcd up to which all is here
  std::int64_t told_ = 0;
  std::uint64_t refused_ = 0;
};

}  // namespace

void migrate_keys(const MigrationOptions& options, Caller& caller, const MigrationWorld& world) {
  Migration(options, caller, world).go_on();
}

}  // namespace graftd
