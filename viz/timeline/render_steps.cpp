// The stations of an incident: who did what, and what everybody was from then on.
#include "viz/timeline/elections.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::story {

namespace {

using Kind = Cause::Kind;
using Is = MemberState::Is;

Row row_at(const When& at, Mark mark, std::string member, Text text, Text why = {}) {
  return {.at = at,
          .mark = mark,
          .member = std::move(member),
          .text = std::move(text),
          .why = std::move(why),
          .votes = {},
          .states = {},
          .until_next = {}};
}

// ---- who goes ----

Mark mark_of(Kind kind) {
  switch (kind) {
    case Kind::told_to_end:
    case Kind::failed:
    case Kind::stopped:
    case Kind::no_majority:
      return Mark::stop;
    case Kind::cut_off:
      return Mark::cut;
    case Kind::slow_disk:
    case Kind::full_disk:
      return Mark::slow;
    case Kind::handed_over:
    case Kind::removed:
    case Kind::stood_still:
    case Kind::deposed:
    case Kind::unheard:
    case Kind::unknown:
      return Mark::note;
  }
  return Mark::note;
}

std::string deed(const Cause& cause) {
  switch (cause.kind) {
    case Kind::told_to_end:
      return "was shut down";
    case Kind::handed_over:
      return "transferred leadership";
    case Kind::removed:
      return "was removed";
    case Kind::failed:
      return "exited unexpectedly";
    case Kind::stopped:
      return cause.likely ? "stopped responding" : "stopped";
    case Kind::slow_disk:
      return "waited for its disk";
    case Kind::full_disk:
      return "ran out of disk space";
    case Kind::stood_still:
      return "was paused";
    case Kind::cut_off:
      return cause.likely ? "became unreachable" : "was partitioned";
    case Kind::no_majority:
    case Kind::deposed:
    case Kind::unheard:
    case Kind::unknown:
      return "lost its followers";
  }
  return "";
}

void add_loss(const Case& it, std::vector<Row>& rows) {
  const bool led = it.led() && it.cause.kind != Kind::no_majority;
  if (led || it.episode.members.size() == 1) {
    const Part who = member_part(it, it.whom);
    Row row = row_at(it.cause.since,
                     mark_of(it.cause.kind),
                     it.whom,
                     phrase(led ? "{}, the leader, {}." : "{} {}.",
                            {who, plain(began_unseen(it) ? "was restarted" : deed(it.cause))}),
                     cause_text(it));
    row.likely = it.cause.likely;
    row.unserved = no_writes(it).has_value() && !lost_late(it);
    rows.push_back(std::move(row));
  }
}

// Nobody says so but the clock.
bool is_silence(const Sign& sign) {
  return sign.member.empty() && std::holds_alternative<Connection>(sign.body);
}

// Of several that went away, each has a row of its own.
void add_missing(const Case& it, std::vector<Row>& rows) {
  if (began_unseen(it)) {
    return;  // when each went is not known
  }
  for (const std::string& name : it.episode.members) {
    if (!rows.empty() && name == it.whom) {
      continue;
    }
    const std::size_t place = place_of(it.how.cluster, name);
    if (place < it.episode.states.size() && is_gone(it.episode.states[place])) {
      continue;  // that is another story
    }
    const auto gone = std::find_if(
        it.episode.moments.begin(), it.episode.moments.end(), [&](const Moment& moment) {
          return place < moment.states.size() && is_gone(moment.states[place]);
        });
    if (gone == it.episode.moments.end()) {
      continue;
    }
    const bool silent = is_silence(gone->sign);
    const bool stopped = gone->states[place].is == Is::down && !silent;
    const bool still = gone->states[place].stands_still;
    rows.push_back(row_at(gone->sign.when,
                          stopped ? Mark::stop : Mark::cut,
                          name,
                          phrase("{} {}.",
                                 {proved(name, {gone->sign.proof}),
                                  plain(stopped  ? "stopped"
                                        : still  ? "was paused"
                                        : silent ? "stopped responding"
                                                 : "became unreachable")})));
  }
}

void add_giving_up(const Case& it, std::vector<Row>& rows) {
  constexpr std::int64_t soon_us = 50'000;
  if (!it.led() || it.cause.kind == Kind::handed_over || it.cause.kind == Kind::stopped) {
    return;
  }
  for (const Moment& moment : it.episode.moments) {
    const Sign& sign = moment.sign;
    const auto* role = std::get_if<RoleTaken>(&sign.body);
    const bool stands = role != nullptr && role->role == Role::candidate;
    const bool begins_anew =
        std::holds_alternative<Started>(sign.body) && sign.when.from_us > it.cause.since.from_us;
    if (sign.member == it.episode.before->leader && (stands || begins_anew)) {
      return;  // it had given up before
    }
    if (role == nullptr || sign.member != it.episode.before->leader ||
        role->role != Role::follower || sign.when.from_us < it.cause.since.from_us) {
      continue;
    }
    if (sign.when.from_us < it.cause.since.to_us + soon_us) {
      return;  // that is how it began
    }
    const Text why = role->why == RoleTaken::Why::no_majority ? phrase("It had lost quorum.")
                     : role->why == RoleTaken::Why::higher_term
                         ? phrase("It saw {}.",
                                  {sign.term > it.episode.before->term ? named_term(sign.term)
                                                                       : plain("a higher term")})
                         : Text{};
    rows.push_back(
        row_at(sign.when,
               Mark::note,
               sign.member,
               phrase("{} {}.", {plain(sign.member), proved("stepped down", {sign.proof})}),
               why));
    return;
  }
}

// ---- who comes ----

void add_failed(const std::vector<Election>& failed, std::vector<Row>& rows) {
  for (std::size_t i = 0; i < std::min<std::size_t>(failed.size(), 2); ++i) {
    const Election& election = failed[i];
    const std::size_t more = failed.size() - 1;
    const bool together = i == 1 && more > 1;
    rows.push_back(row_at(
        election.asked,
        Mark::ask,
        election.candidate,
        together ? phrase("{} failed.",
                          {proved(capital(count_text(more) + " more elections"), {election.proof})})
                 : asked_text(election),
        refusal_text(together ? failed.back() : election)));
    rows.back().votes = election.votes;
  }
}

void add_elections(const Case& it, std::vector<Row>& rows) {
  const std::vector<Election> elections = elections_of(it.episode);
  const std::vector<Election> failed = failed_elections(it, elections);
  Election won = won_election(it.episode, elections);
  const bool short_story = rows.size() < 2 && failed.empty();
  add_failed(failed, rows);
  if (!it.changed() || it.episode.unseen) {
    return;
  }
  const Reigned& after = *it.episode.after;
  // Where nothing else happened, the question has a row of its own.
  if (short_story && !won.votes.empty()) {
    rows.push_back(row_at(won.asked, Mark::ask, won.candidate, asked_text(won)));
    rows.back().votes = std::exchange(won.votes, {});
  }
  rows.push_back(row_at(after.since, Mark::crown, after.leader, won_text(won, after)));
  rows.back().votes = won.votes;
}

std::string return_text(const Cause& cause) {
  switch (cause.kind) {
    case Kind::told_to_end:
    case Kind::failed:
    case Kind::stopped:
    case Kind::no_majority:
      return "came back";
    case Kind::cut_off:
      return "reconnected";
    case Kind::handed_over:
    case Kind::removed:
    case Kind::slow_disk:
    case Kind::full_disk:
    case Kind::stood_still:
    case Kind::deposed:
    case Kind::unheard:
    case Kind::unknown:
      return "recovered";
  }
  return "";
}

// Whom it follows. Who comes back and is elected itself was there since it began anew.
const Moment* add_follower(const Case& it,
                           const std::string& name,
                           const Moment* back,
                           std::string& leader) {
  const auto* follows = std::get_if<Follows>(&back->sign.body);
  leader = follows != nullptr                                   ? follows->leader
           : std::holds_alternative<RoleTaken>(back->sign.body) ? name
                                                                : leader;
  if (leader != name) {
    return back;
  }
  leader.clear();
  for (const Moment& moment : it.episode.moments) {
    if (moment.sign.member == name && std::holds_alternative<Started>(moment.sign.body) &&
        moment.sign.when.from_us > it.cause.since.from_us) {
      return &moment;
    }
  }
  return back;
}

void add_returns(const Case& it, std::vector<Row>& rows) {
  // Who hands over, or gives way to a later term, was there all the time.
  if (it.cause.kind == Kind::handed_over || it.cause.kind == Kind::deposed || ended_unseen(it)) {
    return;
  }
  for (const std::string& name : it.episode.members) {
    const Moment* back = return_of(it, name);
    const std::optional<Reigned>& reign = it.episode.after ? it.episode.after : it.episode.before;
    std::string leader = reign ? reign->leader : "";
    if (back == nullptr || leader == name) {
      continue;
    }
    back = add_follower(it, name, back, leader);
    Text why;
    for (const Moment& moment : it.episode.moments) {
      const auto* thrown = std::get_if<ThrownAway>(&moment.sign.body);
      if (thrown != nullptr && moment.sign.member == name) {
        why = phrase("It truncated {} that no other node had.",
                     {proved(count_text(thrown->count, "entry", "entries"), {moment.sign.proof})});
      }
    }
    rows.push_back(row_at(
        back->sign.when,
        Mark::back,
        name,
        phrase(leader.empty() ? "{} {}." : "{} {} as a follower of {}.",
               {proved(name, {back->sign.proof}), plain(return_text(it.cause)), plain(leader)}),
        std::move(why)));
  }
}

// ---- between them ----

// What takes no time is no stretch.
bool is_stretch(const When& from, const When& to) { return between(from, to).most_us >= 1000; }

void add_times(const Case& it, std::vector<Row>& rows) {
  for (std::size_t i = 0; i < rows.size(); ++i) {
    Row& row = rows[i];
    row.states = states_at(it, row.at.from_us);
    if (i == 0 && row.unserved && it.changed()) {
      const bool gone = it.cause.kind == Kind::stopped || it.cause.kind == Kind::failed;
      row.until_next = phrase("{} {}",
                              {plain(duration_text(between(row.at, it.episode.after->since))),
                               plain(gone ? "without a leader" : "with writes unavailable")});
    }
    if (row.mark == Mark::crown && i + 1 < rows.size() && rows[i + 1].mark == Mark::back &&
        is_stretch(row.at, rows[i + 1].at)) {
      row.until_next = phrase(
          "{} without {}",
          {plain(duration_text(between(row.at, rows[i + 1].at))), plain(rows[i + 1].member)});
    }
  }
}

}  // namespace

void shorten(std::vector<Row>& rows, std::size_t most) {
  if (rows.size() <= most || most < 3) {
    return;
  }
  const std::size_t left_out = rows.size() - most + 1;
  const auto from = rows.begin() + static_cast<std::ptrdiff_t>(most / 2);
  States states = std::move(from->states);
  *from = row_at(from->at,
                 Mark::note,
                 "",
                 phrase("{} are omitted.", {plain(count_text(left_out) + " more steps")}));
  from->states = std::move(states);
  rows.erase(from + 1, from + static_cast<std::ptrdiff_t>(left_out));
}

std::vector<Row> rows_of(const Case& it) {
  std::vector<Row> rows;
  add_loss(it, rows);
  add_missing(it, rows);
  add_giving_up(it, rows);
  add_elections(it, rows);
  add_returns(it, rows);
  std::stable_sort(rows.begin(), rows.end(), [](const Row& a, const Row& b) {
    return a.at.from_us < b.at.from_us;
  });
  shorten(rows, it.how.rows_max);
  add_times(it, rows);
  return rows;
}

}  // namespace graftd::viz::story
