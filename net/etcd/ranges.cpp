#include "net/etcd/ranges.hpp"

#include <algorithm>
#include <compare>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace graftd {

namespace pb = etcdserverpb;

namespace {

// The store gives a large range in parts. Together they have so many bytes at most.
constexpr std::size_t answer_bytes_max = 64 << 20;

bool is_sorted(const pb::RangeRequest& asked) {
  return asked.sort_target() != pb::RangeRequest::KEY ||
         asked.sort_order() == pb::RangeRequest::DESCEND;
}

bool is_sifted(const pb::RangeRequest& asked) {
  return asked.min_mod_revision() != 0 || asked.max_mod_revision() != 0 ||
         asked.min_create_revision() != 0 || asked.max_create_revision() != 0;
}

bool is_within(Revision revision, std::int64_t least, std::int64_t most) {
  const auto value = static_cast<std::int64_t>(revision.value);
  return (least == 0 || value >= least) && (most == 0 || value <= most);
}

bool passes(const pb::RangeRequest& asked, const Versioned& it) {
  return is_within(it.revision, asked.min_mod_revision(), asked.max_mod_revision()) &&
         is_within(it.counts.created, asked.min_create_revision(), asked.max_create_revision());
}

std::strong_ordering order_of(pb::RangeRequest::SortTarget target, const Cell& a, const Cell& b) {
  switch (target) {
    case pb::RangeRequest::VERSION:
      return a.versioned.counts.version <=> b.versioned.counts.version;
    case pb::RangeRequest::CREATE:
      return a.versioned.counts.created <=> b.versioned.counts.created;
    case pb::RangeRequest::MOD:
      return a.versioned.revision <=> b.versioned.revision;
    case pb::RangeRequest::VALUE:
      return a.versioned.value <=> b.versioned.value;
    default:
      return a.key <=> b.key;
  }
}

void sort(std::vector<Cell>& cells, const pb::RangeRequest& asked) {
  const bool is_falling = asked.sort_order() == pb::RangeRequest::DESCEND;
  std::ranges::stable_sort(cells, [&](const Cell& a, const Cell& b) {
    const std::strong_ordering order = order_of(asked.sort_target(), a, b);
    return is_falling ? order > 0 : order < 0;
  });
}

// One range on its way, a part after the other, all of one revision.
class RangeReading : public std::enable_shared_from_this<RangeReading> {
 public:
  RangeReading(EtcdStore& store, const pb::RangeRequest& asked, EtcdReply<pb::RangeResponse> reply)
      : store_(store.shared_from_this()),
        asked_(asked),
        read_(read_of(asked)),
        reply_(std::move(reply)) {}

  void ask() {
    ListRequest part{.keys = read_.keys,
                     .keys_max = read_.keys_max,
                     .at = read_.at,
                     .level = asked_.serializable() ? ReadLevel::local : ReadLevel::linearizable,
                     .extent = read_.extent};
    store_->ask(std::move(part), [self = shared_from_this()](const Answer& answer) {
      const auto* listed = std::get_if<Listed>(&answer.outcome);
      listed != nullptr ? self->take(answer, *listed) : self->fail(answer);
    });
  }

 private:
  void take(const Answer& answer, const Listed& listed) {
    const std::vector<Cell>& cells = listed.listing.cells;
    if (!is_begun_) {
      is_begun_ = true;
      all_.count = listed.listing.count;
      revision_ = listed.current;
    }
    all_.more = listed.listing.more;
    all_.cells.insert(all_.cells.end(), cells.begin(), cells.end());
    for (const Cell& cell : cells) {
      bytes_ += cell.key.size() + cell.versioned.value.size();
    }
    const bool is_cut = listed.listing.more && !cells.empty() &&
                        (read_.keys_max == 0 || cells.size() < read_.keys_max);
    if (!is_cut) {
      return finish(answer);
    }
    if (bytes_ > answer_bytes_max) {
      return reply_(
          GrpcStatus{GrpcCode::resource_exhausted,
                     "graftd: the range is larger than 64 MiB; set a limit and read it in pages"});
    }
    read_.keys_max -= read_.keys_max == 0 ? 0 : cells.size();
    read_.keys.from = *only(cells.back().key).to;
    read_.at = listed.revision;
    read_.extent = Extent::keys;
    ask();
  }

  void finish(const Answer& answer) {
    pb::RangeResponse response;
    store_->write_header(*response.mutable_header(), answer, revision_);
    write_range_response(response, asked_, std::move(all_));
    reply_(std::move(response));
  }

  // A compaction may remove the revision of the first part. A client that asked for the current
  // revision did nothing wrong, so the read starts again.
  void fail(const Answer& answer) {
    constexpr int restarts_max = 5;
    const auto* refused = std::get_if<Refused>(&answer.outcome);
    if (refused == nullptr || refused->code != ErrorCode::compacted || asked_.revision() > 0 ||
        ++restarts_ > restarts_max) {
      return reply_(status_of(answer.outcome));
    }
    read_ = read_of(asked_);
    all_ = {};
    bytes_ = 0;
    is_begun_ = false;
    ask();
  }

  std::shared_ptr<EtcdStore> store_;
  const pb::RangeRequest asked_;
  ReadKeys read_;  // what is not there yet
  EtcdReply<pb::RangeResponse> reply_;
  Listing all_;
  Revision revision_;
  std::size_t bytes_ = 0;
  bool is_begun_ = false;
  int restarts_ = 0;
};

}  // namespace

KeyRange etcd_range(const std::string& key, const std::string& end) {
  return end.empty()                   ? only(key)
         : end == std::string(1, '\0') ? KeyRange{key, std::nullopt}
                                       : KeyRange{key, end};
}

void write_key_value(pb::KeyValue& out, const Cell& cell) {
  const Versioned& it = cell.versioned;
  out.set_key(cell.key);
  out.set_value(it.value);
  out.set_create_revision(static_cast<std::int64_t>(it.counts.created.value));
  out.set_mod_revision(static_cast<std::int64_t>(it.revision.value));
  out.set_version(static_cast<std::int64_t>(it.counts.version));
  out.set_lease(static_cast<std::int64_t>(it.counts.lease.value));
}

std::optional<GrpcStatus> flaw_in(const pb::RangeRequest& asked) {
  if (asked.key().empty()) {
    return etcd_error(GrpcCode::invalid_argument, "key is not provided");
  }
  if (!pb::RangeRequest::SortOrder_IsValid(asked.sort_order()) ||
      !pb::RangeRequest::SortTarget_IsValid(asked.sort_target())) {
    return etcd_error(GrpcCode::invalid_argument, "invalid sort option");
  }
  return std::nullopt;
}

ReadKeys read_of(const pb::RangeRequest& asked) {
  ReadKeys read{.keys = etcd_range(asked.key(), asked.range_end())};
  const bool needs_all = asked.sort_order() != pb::RangeRequest::NONE || is_sifted(asked);
  if (!needs_all && asked.limit() > 0) {
    // Without an order, etcd sorts the first of them and one more.
    read.keys_max = static_cast<std::uint64_t>(asked.limit()) + (is_sorted(asked) ? 1 : 0);
  }
  read.at = {static_cast<std::uint64_t>(std::max<std::int64_t>(asked.revision(), 0))};
  read.extent = asked.count_only() ? Extent::count : Extent::keys_and_count;
  return read;
}

void write_range_response(pb::RangeResponse& out, const pb::RangeRequest& asked, Listing listing) {
  out.set_count(static_cast<std::int64_t>(listing.count));
  out.set_more(listing.more);
  std::vector<Cell>& cells = listing.cells;
  if (is_sifted(asked)) {
    std::erase_if(cells, [&](const Cell& cell) { return !passes(asked, cell.versioned); });
  }
  if (is_sorted(asked)) {
    sort(cells, asked);
  }
  if (asked.limit() > 0 && cells.size() > static_cast<std::size_t>(asked.limit())) {
    cells.resize(static_cast<std::size_t>(asked.limit()));
    out.set_more(true);
  }
  out.mutable_kvs()->Reserve(static_cast<int>(cells.size()));
  for (Cell& cell : cells) {
    if (asked.keys_only()) {
      cell.versioned.value.clear();
    }
    write_key_value(*out.add_kvs(), cell);
  }
}

void answer_range(EtcdStore& store,
                  const pb::RangeRequest& asked,
                  const EtcdReply<pb::RangeResponse>& reply) {
  if (std::optional<GrpcStatus> flaw = flaw_in(asked)) {
    return reply(*std::move(flaw));
  }
  std::make_shared<RangeReading>(store, asked, reply)->ask();
}

}  // namespace graftd
