#include "core/kv/history.hpp"

#include "core/bytes.hpp"
#include "core/ensure.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace graftd {

namespace {

constexpr std::uint8_t erased_flag = 1;
constexpr std::uint8_t was_there_flag = 2;

std::uint64_t weight_of(const KeyChange& change) {
  constexpr std::uint64_t fixed = sizeof(KeyChange) + 32;
  return fixed + change.key.size() + (change.before ? change.before->value.size() : 0);
}

void write_change(ByteWriter& out, const KeyChange& it) {
  out.byte((it.erased ? erased_flag : 0) | (it.before ? was_there_flag : 0));
  out.text(it.key);
  out.number(it.at.value);
  out.number(it.previous.value);
  out.number(it.order);
  if (it.before) {
    out.text(it.before->value);
    out.number(it.before->revision.value);
    write_counts(out, it.before->counts);
  }
}

KeyChange read_past_change(ByteReader& in) {
  KeyChange it;
  const std::uint8_t flags = in.byte();
  it.erased = (flags & erased_flag) != 0;
  it.key = in.text();
  it.at = {in.number()};
  it.previous = {in.number()};
  it.order = static_cast<std::uint32_t>(in.number());
  if ((flags & was_there_flag) != 0) {
    Versioned& before = it.before.emplace();
    before.value = in.text();
    before.revision = {in.number()};
    before.counts = read_counts(in);
  }
  if ((flags & ~(erased_flag | was_there_flag)) != 0) {
    in.fail();
  }
  return it;
}

}  // namespace

void History::add(KeyChange change) {
  ensure(change.at > compacted_, "what is compacted does not change");
  if (changes_.empty() || changes_.back().at != change.at) {
    next_order_ = 0;
  }
  change.order = next_order_++;
  if (change.before) {
    change.previous = change.before->revision;
  } else if (const auto gone = gone_.find(change.key); gone != gone_.end()) {
    change.previous = gone->second;
  }
  ByteWriter out(open_page_);
  write_change(out, change);
  const bool is_full = open_page_.size() >= page_bytes;
  ensure(keep(std::move(change)), "a key changed when it says that it did");
  if (is_full) {
    close_page();
  }
}

bool History::keep(KeyChange change) {
  if (change.previous != Revision{} && change.previous >= retained_ &&
      change.previous < change.at) {
    std::size_t before = place_of(change.previous, change.key);
    if (before == changes_.size() || changes_[before].key != change.key) {
      return false;
    }
    while (changes_again(before)) {
      ++before;
    }
    changes_[before].following = change.at;
  }
  if (change.erased) {
    gone_.insert_or_assign(change.key, change.at);
  } else if (!gone_.empty()) {
    if (const auto gone = gone_.find(change.key); gone != gone_.end()) {
      gone_.erase(gone);
    }
  }
  bytes_ += weight_of(change);
  changes_.push_back(std::move(change));
  return true;
}

void History::end_revision() {
  const auto end = changes_.end();
  auto begin = end;
  while (begin != changes_.begin() && std::prev(begin)->at == changes_.back().at) {
    --begin;
  }
  if (end - begin > 1) {
    std::sort(begin, end, [](const KeyChange& a, const KeyChange& b) {
      return std::tie(a.key, a.order) < std::tie(b.key, b.order);
    });
  }
}

// Each revision has one change at least, which leaves few places where most of them have just one.
std::size_t History::place_of(Revision at, std::string_view key) const {
  if (changes_.empty() || at > changes_.back().at) {
    return changes_.size();
  }
  const std::uint64_t least = at.value - std::min(at, changes_.front().at).value;
  const std::uint64_t most = changes_.size() - (changes_.back().at.value - at.value);
  const auto begin = changes_.begin();
  const auto place =
      std::lower_bound(begin + static_cast<std::ptrdiff_t>(least),
                       begin + static_cast<std::ptrdiff_t>(most),
                       std::pair(at, key),
                       [](const KeyChange& change, const auto& wanted) {
                         return std::pair(change.at, std::string_view(change.key)) < wanted;
                       });
  return static_cast<std::size_t>(place - begin);
}

bool History::discard_compacted(Revision keep_from) {
  retained_ = std::max(retained_, std::min(compacted_, keep_from));
  for (std::size_t left = dropped_at_once_max;
       left > 0 && !changes_.empty() && changes_.front().at < retained_;
       --left) {
    const KeyChange& oldest = changes_.front();
    if (oldest.erased) {
      const auto gone = gone_.find(oldest.key);
      if (gone != gone_.end() && gone->second < retained_) {
        gone_.erase(gone);
      }
    }
    bytes_ -= weight_of(oldest);
    ++dropped_;
    changes_.pop_front();
  }
  return changes_.empty() || changes_.front().at >= compacted_;
}

void History::restart_at(Revision revision) {
  compacted_ = retained_ = revision;
  dropped_ += changes_.size();
  changes_.clear();
  gone_.clear();
  open_page_.clear();
  bytes_ = 0;
}

bool History::operator==(const History& other) const {
  const auto begin = [](const History& it) {
    return it.changes_.begin() + static_cast<std::ptrdiff_t>(it.place_of(it.compacted_));
  };
  return compacted_ == other.compacted_ &&
         std::equal(begin(*this), changes_.end(), begin(other), other.changes_.end());
}

Revision History::revision_behind(std::size_t changes) const {
  if (changes_.empty()) {
    return compacted_;
  }
  return changes_[std::min(changes, changes_.size() - 1)].at;
}

std::size_t History::change_at(std::string_view key, Revision at) const {
  const std::size_t place = place_of(at, key);
  ensure(place < changes_.size() && changes_[place].at == at && changes_[place].key == key,
         "the history has every change since its oldest revision");
  return place;
}

bool History::changes_again(std::size_t place) const {
  return place + 1 < changes_.size() && changes_[place + 1].at == changes_[place].at &&
         changes_[place + 1].key == changes_[place].key;
}

const Versioned* History::result_of(std::size_t place, const Versioned* now) const {
  const KeyChange& change = changes_[place];
  if (change.erased) {
    return nullptr;
  }
  const bool again = changes_again(place);
  if (!again && change.following == Revision{}) {
    return now;
  }
  const KeyChange& next = changes_[again ? place + 1 : change_at(change.key, change.following)];
  return next.before ? &*next.before : nullptr;
}

Revision History::last_change_of(std::string_view key, const Versioned* now) const {
  if (now != nullptr) {
    return now->revision;
  }
  const auto gone = gone_.find(key);
  return gone == gone_.end() ? Revision{} : gone->second;
}

std::optional<std::vector<std::size_t>> History::changes_of(std::string_view key,
                                                            const Versioned* now,
                                                            Revision from) const {
  constexpr std::size_t followed_max = 1000;
  std::vector<std::size_t> places;
  for (Revision at = last_change_of(key, now); at >= from;) {
    if (places.size() >= followed_max) {
      return std::nullopt;
    }
    places.push_back(change_at(key, at));
    at = changes_[places.back()].previous;
    while (changes_again(places.back())) {
      places.push_back(places.back() + 1);
    }
  }
  std::ranges::sort(places);
  return places;
}

const Versioned* History::find(std::string_view key, const Versioned* now, Revision at) const {
  ensure(at >= compacted_, "what is compacted is not read");
  const Revision last = last_change_of(key, now);
  if (last <= at) {
    return now;
  }
  const KeyChange* change = &changes_[change_at(key, last)];
  while (change->previous > at) {
    change = &changes_[change_at(key, change->previous)];
  }
  return change->before ? &*change->before : nullptr;
}

void History::close_page() {
  if (open_page_.empty()) {
    return;
  }
  unsaved_.push_back({.number = ++pages_made_, .bytes = std::exchange(open_page_, {})});
  pages_.push_back(
      {.number = pages_made_, .last = changes_.empty() ? compacted_ : changes_.back().at});
}

History::Unsaved History::take_unsaved() {
  close_page();
  Unsaved unsaved{.pages = std::exchange(unsaved_, {}), .compacted = {}};
  while (!pages_.empty() && pages_.front().last < compacted_) {
    unsaved.compacted.push_back(pages_.front().number);
    pages_.pop_front();
  }
  std::erase_if(unsaved.pages, [&](const Page& page) {
    return std::ranges::find(unsaved.compacted, page.number) != unsaved.compacted.end();
  });
  return unsaved;
}

void History::go_on_from(const History& saved, Revision newest) {
  pages_ = saved.pages_;
  pages_made_ = saved.pages_made_;
  unsaved_.clear();
  open_page_.clear();
  ByteWriter out(open_page_);
  for (const KeyChange& change : changes_) {
    if (change.at > newest) {
      write_change(out, change);
    }
  }
}

bool History::discard_some(std::size_t changes) {
  for (; changes > 0 && !changes_.empty(); --changes) {
    changes_.pop_back();
  }
  return changes_.empty();
}

std::optional<Revision> History::needed_by(const Reader& reader) const {
  if (reader.passed < dropped_) {
    return std::nullopt;
  }
  const std::uint64_t place = reader.passed - dropped_;
  return place < changes_.size() ? changes_[place].at : reader.up_to.next();
}

std::optional<History::Page> History::read(Reader& reader) const {
  ensure(reader.passed >= dropped_, "the changes that a reader needs are retained");
  Page page{.number = reader.pages + 1, .bytes = {}};
  ByteWriter out(page.bytes);
  for (std::uint64_t at = reader.passed - dropped_; at < changes_.size(); ++at) {
    if (changes_[at].at > reader.up_to || page.bytes.size() >= page_bytes) {
      break;
    }
    write_change(out, changes_[at]);
    ++reader.passed;
  }
  if (page.bytes.empty()) {
    return std::nullopt;
  }
  ++reader.pages;
  return page;
}

bool History::load(std::uint64_t number, std::string_view bytes) {
  ByteReader in(bytes);
  std::vector<KeyChange> changes;
  while (in.ok() && in.left() > 0) {
    changes.push_back(read_past_change(in));
  }
  return in.ok() && !changes.empty() && loading_.emplace(number, std::move(changes)).second;
}

bool History::complete(Revision compacted, Revision newest) {
  compacted_ = retained_ = compacted;
  Revision last = std::max(compacted, Revision{1});  // neither need have changes
  for (auto& [number, changes] : std::exchange(loading_, {})) {
    pages_.push_back({.number = number, .last = changes.back().at});
    pages_made_ = number;
    for (KeyChange& change : changes) {
      if (change.at < compacted) {
        continue;
      }
      if (change.at != last && change.at != last.next()) {
        return false;
      }
      if (change.at != last) {
        end_revision();
        last = change.at;
      }
      if (!keep(std::move(change))) {
        return false;
      }
    }
  }
  end_revision();
  return last == newest;
}

}  // namespace graftd
