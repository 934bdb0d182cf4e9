#include "store/archive/follower.hpp"

#include "store/archive/state.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace graftd::store::archive {
namespace {

constexpr std::uint64_t overlap_revisions = 100;
constexpr std::size_t waiting_reads_max = 1000;

[[noreturn]] void throw_lower_revision(Revision source, Revision archived) {
  throw HistoryBreak(
      fmt::format("the source went back from revision {} to {}, so it was restored "
                  "or wiped",
                  archived.value,
                  source.value));
}

}  // namespace

Tail read_tail(Archive& archive) {
  const Span& span = archive.spans().back();
  Tail tail{.revision = span.back().to, .time = span.back().time};
  const Revision after{
      std::max(span.changes_after().value + overlap_revisions, tail.revision.value) -
      overlap_revisions};
  const auto add = [&](const Change& change) {
    const Version& version = change.version;
    if (version.revision > after) {
      tail.digests[version.revision].value +=
          digest_of_change(change.key, version, archive.value(version)).value;
    }
    return version.revision > after;
  };
  archive.for_each_change(span, kv::prefix_range(""), tail.revision, {after.next()}, add);
  return tail;
}

Follower::Follower(Revision revision, WallInstant time)
    : tail_{revision, time}, ignored_(revision), next_(revision.next()), read_time_(time) {}

Follower::Follower(Tail tail, Revision revision)
    : tail_(std::move(tail)), late_(revision), read_time_(tail_.time) {
  if (revision < tail_.revision) {
    throw_lower_revision(revision, tail_.revision);
  }
  needs_comparison_ = tail_.digests.empty();
  next_ = needs_comparison_ ? tail_.revision.next() : tail_.digests.begin()->first;
  ignored_ = next_.prev();
}

void Follower::on_compacted(Revision revision) {
  if (revision > tail_.revision) {
    throw HistoryBreak(fmt::format(
        "the source had compacted its history up to revision {} when the archive ended at {}",
        revision.value,
        tail_.revision.value));
  }
  if (revision == tail_.revision && !is_verified()) {
    needs_comparison_ = true;
  }
  repeated_.reset();
  partial_.clear();
  partial_bytes_ = 0;
  ignored_ = std::max(revision, next_.prev());
  next_ = ignored_.next();
  tail_.digests.erase(tail_.digests.begin(), tail_.digests.lower_bound(next_));
}

void Follower::on_comparison(bool is_equal) {
  if (!is_equal) {
    throw HistoryBreak(
        fmt::format("the source's keys at revision {} differ from the archived ones, so it was "
                    "restored or wiped",
                    tail_.revision.value));
  }
  needs_comparison_ = false;
  settle_reads();
}

std::size_t Follower::change_bytes(std::string_view key, std::size_t value_bytes) {
  return sizeof(Change) + sizeof(std::string) + key.size() + value_bytes;
}

void Follower::on_change(Change change, std::string_view value, WallInstant now) {
  const Revision revision = change.version.revision;
  if (revision == ignored_ && next_ == ignored_.next() && partial_.empty() && !repeated_) {
    return;
  }
  if (revision != next_) {
    end_revision();
  }
  if (revision != next_) {
    throw HistoryBreak(fmt::format(
        "the source sent revision {} instead of revision {}", revision.value, next_.value));
  }
  if (!is_verified()) {
    const Digest digest = digest_of_change(change.key, change.version, value);
    repeated_ = Digest{repeated_.value_or(Digest{}).value + digest.value};
    return;
  }
  const WallInstant stamped = change.stamp.time;
  if (!partial_.empty()) {
    change.stamp = partial_.front().first.stamp;
    change.not_before = partial_.front().first.not_before;
  } else if (stamped < read_time_ - clock_tolerance || stamped > now + clock_tolerance) {
    change.stamp.time = now;
    change.not_before =
        revision <= late_ || now - read_time_ > delay_max ? read_time_ : WallInstant{};
  }
  partial_bytes_ += change_bytes(change.key, value.size());
  partial_.emplace_back(std::move(change), value);
}

void Follower::on_response_end() { end_revision(); }

void Follower::end_revision() {
  if (repeated_) {
    end_repeated_revision();
  } else if (!partial_.empty()) {
    end_new_revision();
  } else {
    return;
  }
  next_ = next_.next();
  settle_reads();
}

void Follower::end_repeated_revision() {
  const auto archived = tail_.digests.find(next_);
  if (archived == tail_.digests.end() || archived->second != repeated_) {
    throw HistoryBreak(fmt::format(
        "the source's revision {} differs from the archived one, so it was restored or wiped",
        next_.value));
  }
  tail_.digests.erase(archived);
  repeated_.reset();
}

void Follower::end_new_revision() {
  const Change& first = partial_.front().first;
  if (first.stamp.time - read_time_ <= delay_max && first.not_before == WallInstant{}) {
    tail_.time = std::max(tail_.time, first.stamp.time);
  }
  for (auto& [change, value] : partial_) {
    batch_.values += value;
    batch_.changes.push_back(std::move(change));
  }
  batch_bytes_ += partial_bytes_;
  partial_.clear();
  partial_bytes_ = 0;
  tail_.revision = next_;
}

// Behind a proxy, the source can be restored without the connection being closed.
void Follower::on_read(Revision revision, WallInstant time) {
  if (revision < tail_.revision) {
    throw_lower_revision(revision, tail_.revision);
  }
  if (time < tail_.time - delay_max) {
    throw HistoryBreak("the archiver's clock was set back");
  }
  if (reads_.size() == waiting_reads_max) {
    reads_.pop_back();
  }
  reads_.emplace_back(revision, time);
  settle_reads();
}

void Follower::settle_reads() {
  for (; is_verified() && !reads_.empty() && reads_.front().first <= tail_.revision;
       reads_.pop_front()) {
    read_time_ = reads_.front().second;
    tail_.time = std::max(tail_.time, read_time_);
  }
}

Batch Follower::take() {
  batch_bytes_ = 0;
  return std::exchange(batch_, {});
}

}  // namespace graftd::store::archive
