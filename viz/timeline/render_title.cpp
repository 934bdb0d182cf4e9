// The sentences above an incident: what happened to whom, who took over, and after how long.
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::story {

namespace {

using Kind = Cause::Kind;

Part time_between(const When& from, const When& to, const std::vector<std::string>& proof) {
  return proved(duration_text(between(from, to)), proof);
}

// Of several, "were"; of what lasts, "is".
std::string be(const Case& it, std::size_t count) {
  return it.lasts ? (count > 1 ? "are" : "is") : (count > 1 ? "were" : "was");
}

Text ended_by_itself(const Case& it) {
  const Part who = member_part(it, it.whom);
  return it.cause.text.empty() ? phrase("{} exited unexpectedly.", {who})
                               : phrase("{} exited: {}.", {who, plain(it.cause.text)});
}

Text too_few(const Case& it) {
  const std::size_t missing = missing_members(it).size();
  const std::size_t all = it.episode.voters.size();
  const bool is_all = missing == all && all > 1;
  return phrase("{} {} nodes {} {}.",
                {proved(is_all ? "All" : capital(count_text(missing)) + " of", it.cause.proof),
                 plain(count_text(all)),
                 plain(it.episode.majority ? (missing > 1 ? "were" : "was") : be(it, missing)),
                 plain(missing_as(it))});
}

Span stillness(const Case& it) { return {it.cause.took_us - it.cause.open_us, it.cause.took_us}; }

Text stood_still(const Case& it) {
  const Part who = member_part(it, it.whom);
  if (it.lasts && it.cause.took_us == 0) {
    return phrase("{} is paused.", {who});
  }
  return it.cause.took_us == 0
             ? phrase("{} was paused.", {who})
             : phrase("{} was paused for {}.", {who, plain(duration_text(stillness(it)))});
}

// What happened to the leader.
Text loss(const Case& it) {
  const Part who = member_part(it, it.whom);
  switch (it.cause.kind) {
    case Kind::told_to_end:
      return phrase("{} was shut down.", {who});
    case Kind::handed_over:
      return phrase(it.cause.likely ? "{} transferred leadership to {}."
                                    : "{} transferred leadership to {} on request.",
                    {who, member_part(it, it.episode.after->leader)});
    case Kind::full_disk:
      return it.cause.by.empty()
                 ? phrase("The disk of {} is full.", {who})
                 : phrase("The disk of {} is full. It transferred leadership to {}.",
                          {who, member_part(it, it.cause.by)});
    case Kind::removed:
      return phrase("{} was removed on request.", {who});
    case Kind::failed:
      return ended_by_itself(it);
    case Kind::no_majority:
      return too_few(it);
    case Kind::unheard:
      return phrase("{} lost quorum.", {who});
    case Kind::stopped:
      return phrase(began_unseen(it)  ? "{} was restarted."
                    : it.cause.likely ? "{} stopped responding."
                                      : "{} stopped.",
                    {who});
    case Kind::slow_disk:
      return phrase("The disk of {} became slow.", {who});
    case Kind::stood_still:
      return stood_still(it);
    case Kind::cut_off:
      return it.cause.likely ? phrase("{} lost contact with the other nodes.", {who})
                             : phrase("{} {} partitioned.", {who, plain(be(it, 1))});
    case Kind::deposed:
      return phrase("{} appeared with a higher term.", {member_part(it, it.cause.by)});
    case Kind::unknown:
      return phrase("{} lost leadership.", {who});
  }
  return {};
}

Text succession(const Case& it) {
  const std::optional<Reigned>& after = it.episode.after;
  if (!after && it.lasts && it.cause.kind == Kind::no_majority) {
    return {};  // the old leader may lead on for a moment
  }
  if (!after) {
    const Part since = plain(duration_text(it.how.now_us - it.cause.since.from_us));
    return it.lasts          ? phrase("No leader for {}.", {since})
           : is_complete(it) ? phrase("No new leader was elected.")
                             : phrase("The next leader is unknown.");
  }
  const Part who = member_part(it, after->leader);
  if (is_told_late(it)) {
    return phrase("When it returned, {} was the leader.", {who});
  }
  const std::optional<When> again = led_again(it);
  if (!again) {
    return phrase("It is the leader again.");
  }
  if (it.episode.unseen && it.changed()) {
    return phrase(
        after->leader == it.whom ? "Meanwhile {} was elected again." : "Meanwhile {} took over.",
        {who});
  }
  if (lost_late(it)) {
    return phrase(after->leader == it.whom ? "{} was elected again." : "{} took over.", {who});
  }
  const Part time = time_between(it.cause.since, *again, {it.episode.id, after->proof});
  if (!it.changed()) {
    return phrase("It resumed as leader after {}.", {time});
  }
  if (it.cause.kind == Kind::no_majority) {
    return phrase(began_unseen(it) ? "Writes were unavailable for at least {}."
                                   : "Writes were unavailable for {}.",
                  {time});
  }
  return after->leader == it.whom ? phrase("{} was elected again after {}.", {who, time})
                                  : phrase("{} took over after {}.", {who, time});
}

Text head_of_leader(const Case& it) {
  Text text = lost_by_others(it);
  if (!text.empty() && !it.changed()) {
    return text;
  }
  text = text.empty() ? loss(it) : text;
  if (!it.handed_over()) {
    add_sentence(text, succession(it));
  }
  return text;
}

// "was down", "was partitioned": what it was while it was away.
std::string absence(const Case& it) {
  switch (it.cause.kind) {
    case Kind::cut_off:
      return "partitioned";
    case Kind::stopped:
      return !it.cause.likely || has_log(it) ? "down"
             : it.lasts                      ? "no longer reachable"
                                             : "unreachable";
    case Kind::failed:
    case Kind::told_to_end:
    case Kind::no_majority:
      return "down";
    case Kind::slow_disk:
    case Kind::full_disk:
    case Kind::stood_still:
    case Kind::handed_over:
    case Kind::removed:
    case Kind::deposed:
    case Kind::unheard:
    case Kind::unknown:
      return it.lasts ? "not responding" : "unresponsive";
  }
  return "";
}

Text names_of(const Case& it) {
  Text text;
  const std::vector<std::string>& names = it.episode.members;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i > 0) {
      text.push_back(plain(i + 1 == names.size() ? " and " : ", "));
    }
    text.push_back(member_part(it, names[i]));
  }
  return text;
}

Text keeps_leading(const Case& it) {
  const bool goes_on = !it.episode.after && it.how.cluster.is_led();
  const std::optional<Reigned>& after = goes_on ? it.how.cluster.reign() : it.episode.after;
  if (it.episode.unseen && after) {
    return phrase("Meanwhile {} was elected.", {member_part(it, after->leader)});
  }
  if (!it.episode.before || !after || after->term != it.episode.before->term) {
    return {};
  }
  const Part who = member_part(it, it.episode.before->leader);
  return it.lasts ? phrase("{} is the leader.", {who}) : phrase("{} remained the leader.", {who});
}

Text head_of_others(const Case& it) {
  const std::size_t count = it.episode.members.size();
  Text text = names_of(it);
  if (it.cause.kind == Kind::failed && count == 1) {
    text = ended_by_itself(it);
  } else if (began_unseen(it)) {
    const Text rest = phrase(count > 1 ? " were restarted." : " was restarted.");
    text.insert(text.end(), rest.begin(), rest.end());
  } else if (it.episode.to && !ended_unseen(it)) {
    const bool stood = it.cause.kind == Kind::stood_still;
    const Text rest = phrase(
        stood ? " was paused for {}." : " {} {} for {}.",
        {plain(!stood                  ? be(it, count)
               : it.cause.open_us != 0 ? duration_text(stillness(it))
                                       : duration_text(between(it.episode.from, *it.episode.to))),
         plain(absence(it)),
         time_between(it.episode.from, *it.episode.to, {it.episode.id})});
    text.insert(text.end(), rest.begin(), rest.end());
  } else {
    const Text rest = phrase(" {} {}.", {plain(be(it, count)), plain(absence(it))});
    text.insert(text.end(), rest.begin(), rest.end());
  }
  add_sentence(text, keeps_leading(it));
  return text;
}

}  // namespace

Text head_of(const Case& it) { return it.led() ? head_of_leader(it) : head_of_others(it); }

std::string kind_of(const Case& it) {
  if (!it.led()) {
    return it.cause.kind == Kind::failed ? "process-exited" : "follower-unavailable";
  }
  switch (it.cause.kind) {
    case Kind::told_to_end:
      return "leader-shutdown";
    case Kind::handed_over:
      return "leader-transferred";
    case Kind::removed:
      return "leader-removed";
    case Kind::failed:
      return "leader-failed";
    case Kind::no_majority:
    case Kind::unheard:
      return "quorum-lost";
    case Kind::stopped:
      return "leader-stopped";
    case Kind::slow_disk:
      return "leader-disk-slow";
    case Kind::full_disk:
      return "leader-disk-full";
    case Kind::stood_still:
      return "leader-paused";
    case Kind::cut_off:
      return "leader-partitioned";
    case Kind::deposed:
      return "leader-deposed";
    case Kind::unknown:
      return "leader-lost";
  }
  return "";
}

}  // namespace graftd::viz::story
