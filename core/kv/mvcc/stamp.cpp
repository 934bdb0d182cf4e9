#include "core/kv/mvcc/stamp.hpp"

#include "core/base/to_size.hpp"

#include <algorithm>
#include <utility>

namespace graftd::kv {

void write_author(ByteWriter& out, const SharedAuthor& author) {
  out.boolean(author != nullptr);
  if (author) {
    out.text(author->user);
    out.text(author->address);
    out.boolean(author->is_lease_expiry);
  }
}

SharedAuthor read_author(ByteReader& in) {
  if (!in.boolean()) {
    return nullptr;
  }
  auto author = std::make_shared<const Author>(
      Author{std::string(in.text()), std::string(in.text()), in.boolean()});
  if (std::max(author->user.size(), author->address.size()) > Author::field_bytes_max) {
    in.fail();
  }
  return author;
}

void write_stamp(ByteWriter& out, const Stamp& stamp) {
  out.boolean(stamp.is_known());
  if (stamp.is_known()) {
    out.fixed64(static_cast<std::uint64_t>(stamp.time.time_since_epoch().count()));
    write_author(out, stamp.author);
  }
}

Stamp read_stamp(ByteReader& in) {
  if (!in.boolean()) {
    return {};
  }
  Stamp stamp{WallInstant(Duration(static_cast<std::int64_t>(in.fixed64()))), read_author(in)};
  if (!stamp.is_known()) {
    in.fail();
  }
  return stamp;
}

void Stamps::add(Revision revision, Stamp stamp) {
  constexpr std::size_t recent_authors_max = 4096;
  if (stamps_.empty()) {
    oldest_ = revision;
  } else if (stamp.time < stamps_.back().time) {
    steps_back_.push_back(revision);
  }
  if (recent_authors_.size() >= recent_authors_max) {
    recent_authors_.clear();
  }
  if (stamp.author) {
    stamp.author = *recent_authors_.insert(stamp.author).first;
  }
  stamps_.push_back(std::move(stamp));
}

void Stamps::discard_before(Revision revision) {
  for (; !stamps_.empty() && oldest_ < revision; oldest_ = oldest_.next()) {
    stamps_.pop_front();
  }
  while (!steps_back_.empty() && steps_back_.front() <= oldest_) {
    steps_back_.pop_front();
  }
}

const Stamp& Stamps::of(Revision revision) const {
  static const Stamp unknown;
  const bool is_recorded = revision >= oldest_ && revision.value - oldest_.value < stamps_.size();
  return is_recorded ? stamps_[to_size(revision.value - oldest_.value)] : unknown;
}

// Searches each run of ascending times, the newest first.
std::optional<Revision> Stamps::newest_until(WallInstant time) const {
  auto end = stamps_.end();
  for (std::size_t runs_left = steps_back_.size() + 1; runs_left > 0; --runs_left) {
    const std::size_t run = runs_left - 1;
    const Revision first = run == 0 ? oldest_ : steps_back_[run - 1];
    const auto begin = stamps_.begin() + static_cast<std::ptrdiff_t>(first.value - oldest_.value);
    const auto later = std::ranges::upper_bound(begin, end, time, {}, &Stamp::time);
    if (later != begin) {
      return Revision{first.value + static_cast<std::uint64_t>(later - begin) - 1};
    }
    end = begin;
  }
  return std::nullopt;
}

}  // namespace graftd::kv
