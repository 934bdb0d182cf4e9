#include "viz/explain/member_log.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::foreign {

namespace {

// Lines of one process may stand in the wrong order by a little. By more, another log begins: files
// are joined with cat, and kubectl writes one pod's after the other's.
constexpr std::int64_t disorder_us = 2 * us_per_s;

}  // namespace

Stream::Stream(Library& library, std::uint32_t file, std::string title, Names::Rank rank)
    : library_(&library), file_(file), title_(std::move(title)), rank_(rank) {
  begin_part();
}

void Stream::begin_part() {
  flush();
  run_ = library_->store.begin_run();
  begin_place();
  name_.clear();
  last_us_ = 0;
}

void Stream::begin_place() {
  place_ = library_->names.key(
      Names::Kind::place, std::to_string(file_) + ' ' + std::to_string(parts_++) + ' ' + title_);
  library_->names.call(place_, rank_, title_);
  own_ = 0;
  owner_ = 0;
  log_ = {
      .file = file_, .title = title_, .place = place_, .servers = {}, .itself = {}, .others = {}};
  mixed_ = false;
}

void Stream::settle_place() {
  if (mixed_) {
    library_->nobody.insert(place_);
  } else if (owner_ != 0) {
    library_->names.same(owner_, place_);
    library_->names.call(owner_, rank_, title_);
  }
  library_->owners.add(std::exchange(log_, {}));
}

void Stream::settle_name() {
  if (!mixed_ && own_ != 0 && !name_.empty()) {
    library_->names.call(own_, Names::Rank::name, name_);
  }
  name_.clear();
}

void Stream::take(const Moment& time, Told& told, std::uint32_t line) {
  if (time.us + time.unit_us + disorder_us < last_us_) {
    begin_part();
  }
  if (!time.is_coarse()) {
    narrow(time.us);
  }
  last_us_ = std::max(last_us_, time.us);
  learn_own(told);
  log_.hear(told);
  if (!told.cluster.empty()) {
    library_->clusters.note(told.cluster, told.own != 0 ? told.own : place_, time.us);
  }
  for (Fact& fact : told.facts) {
    if (mixed_ && told.own == 0) {
      continue;
    }
    fact.speaker = told.own != 0 ? told.own : own_ != 0 ? place_ : 0;
    fact.file = file_;
    fact.line = line;
    place(time, fact);
    waiting_.push_back(std::move(fact));
  }
  if (waiting_.size() > waiting_max || (!waiting_.empty() && !time.is_coarse() && own_ != 0)) {
    release();
  }
}

// `from_us` says how long before the line it began, and `to_us` at the latest, unless it is 0.
void Stream::place(const Moment& time, Fact& fact) const {
  fact.told_us = last_us_;
  fact.exact = !time.is_coarse();
  const std::int64_t before_us = fact.when.from_us;
  const std::int64_t from_us = fact.exact ? time.us : std::max(time.us, last_us_);
  const std::int64_t to_us = fact.exact ? time.us : time.us + time.unit_us - 1;
  const std::int64_t latest_us = fact.when.to_us == 0 ? before_us : fact.when.to_us;
  fact.when = {from_us + before_us, std::max(from_us, to_us) + latest_us};
}

void Stream::learn_own(Told& told) {
  Names& names = library_->names;
  if (told.begins) {
    settle_name();
    own_ = 0;
  }
  if (told.own != 0 && own_ == 0) {
    // The log of another member may follow in the same file.
    if (owner_ != 0 && names.has_id(owner_) && names.has_id(told.own) &&
        names.member_of(owner_) != names.member_of(told.own)) {
      settle_place();
      begin_place();
    }
    owner_ = owner_ == 0 ? told.own : owner_;
    names.same(told.own, owner_);
    own_ = told.own;
    for (Fact& fact : waiting_) {
      fact.speaker = fact.speaker == 0 ? place_ : fact.speaker;
    }
  } else if (told.own != 0 && names.member_of(told.own) != names.member_of(own_)) {
    // A server of hashicorp/raft is called by its address here and by its id there.
    if (names.has_id(told.own) != names.has_id(own_)) {
      names.same(told.own, own_);
    } else {
      mixed_ = true;
    }
  }
  learn_name(told);
}

void Stream::learn_name(Told& told) {
  if (told.name.empty()) {
    return;
  }
  if (told.own != 0) {
    library_->names.call(told.own, Names::Rank::name, told.name);
    return;
  }
  mixed_ = mixed_ || (!name_.empty() && name_ != told.name);
  name_ = told.name;
}

// An exact time follows: what came before it in the file happened before it.
void Stream::narrow(std::int64_t until_us) {
  for (; narrowed_ < waiting_.size(); ++narrowed_) {
    Fact& fact = waiting_[narrowed_];
    if (!fact.exact && until_us >= fact.when.from_us) {
      fact.when.to_us = std::min(fact.when.to_us, until_us);
    }
  }
}

void Stream::release() {
  for (Fact& fact : waiting_) {
    if (fact.speaker == 0) {
      fact.speaker = place_;
    }
    library_->clocks.note(fact);
    library_->openings.note(run_, fact);
    library_->store.put(run_, fact);
  }
  waiting_.clear();
  narrowed_ = 0;
}

void Stream::flush() {
  release();
  settle_name();
  settle_place();
}

}  // namespace graftd::viz::foreign
