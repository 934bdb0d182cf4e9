// Why it happened, and what it cost.
#include "viz/timeline/elections.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::story {

namespace {

using Kind = Cause::Kind;

Text ordered(const Cause& cause) {
  const std::string command = cause.text == "partition" ? "isolate" : cause.text;
  return phrase("Injected fault: {}.", {proved("graftd chaos " + command, cause.proof)});
}

Text stopped(const Case& it) {
  const Cause& cause = it.cause;
  if (!cause.text.empty()) {
    return ordered(cause);
  }
  if (cause.likely && !has_log(it)) {
    return phrase("Likely its process or machine went down: {}.",
                  {proved("its connections closed", cause.proof)});
  }
  if (cause.likely) {
    return phrase("Likely it was killed or crashed: its log ends {}.",
                  {proved("without a shutdown message", cause.proof)});
  }
  const auto began =
      std::find_if(it.episode.moments.begin(), it.episode.moments.end(), [&](const Moment& moment) {
        return std::holds_alternative<Started>(moment.sign.body) &&
               cause.proof == std::vector<std::string>{moment.sign.proof};
      });
  if (began != it.episode.moments.end()) {
    return phrase("Its process {} without a clean shutdown.", {proved("restarted", cause.proof)});
  }
  const std::size_t tellers = cause.proof.size();
  return phrase("Its process exited: {} lost {} to it.",
                {plain(tellers == 1 ? "another node" : count_text(tellers) + " other nodes"),
                 proved(tellers == 1 ? "its connection" : "their connections", cause.proof)});
}

Text slow_disk(const Case& it) {
  if (it.cause.likely) {
    return phrase("Likely a disk stall: it {} but emitted no events.",
                  {proved("responded to other nodes", it.cause.proof)});
  }
  if (it.cause.took_us == 0) {
    return phrase("{} did not respond in time, so it stepped down.",
                  {proved("Its disk", it.cause.proof)});
  }
  return phrase("It waited {} for its disk and sent no heartbeats in that time.",
                {proved(duration_text(it.cause.took_us), it.cause.proof)});
}

Text unknown(const Case& it) {
  if (!has_log(it)) {
    return phrase("The cause is unknown: the log of {} is missing.", {plain(it.whom)});
  }
  return it.changed() ? phrase("The cause is unknown. It may have been paused or partitioned.")
                      : phrase("The cause is unknown.");
}

std::uint64_t thrown_away(const Episode& episode) {
  std::uint64_t count = 0;
  for (const Moment& moment : episode.moments) {
    if (const auto* thrown = std::get_if<ThrownAway>(&moment.sign.body)) {
      count += thrown->count;
    }
  }
  return count;
}

bool has_all_events(const Episode& episode) {
  return std::none_of(episode.moments.begin(), episode.moments.end(), [](const Moment& moment) {
    return std::holds_alternative<Missing>(moment.sign.body);
  });
}

// When the cluster was led again.
bool is_known(const Case& it) {
  return it.cause.kind == Kind::handed_over ||
         (!is_told_late(it) && (it.episode.after || it.lasts || is_complete(it)));
}

// What clients saw says more than what the rules of Raft do.
Text waited(const Case& it, const Writes::Waits& waits) {
  const bool none_lost =
      waits.unknown == 0 && thrown_away(it.episode) == 0 && has_all_events(it.episode);
  Text text =
      phrase(none_lost ? "Writes waited {} at most; none was lost." : "Writes waited {} at most.",
             {strong(duration_text(waits.longest_us))});
  if (waits.unknown > 0) {
    add_sentence(
        text,
        phrase("{} an \"outcome unknown\" error.",
               {plain(capital(count_text(waits.unknown, "client received", "clients received")))}));
  }
  return text;
}

Text waits(const Case& it) {
  if (lost_late(it)) {
    return phrase("It is unknown how long writes were unavailable.");
  }
  if (!knows_cost(it)) {
    return {};
  }
  const std::optional<Span> span = no_writes(it);
  // Nobody knows since when another one led; or another incident tells of a pause meanwhile.
  const bool is_open = it.led() ? !is_known(it)
                                : it.episode.after && it.episode.before &&
                                      it.episode.after->term != it.episode.before->term;
  if (!span && is_open) {
    return {};
  }
  if (!span) {
    return phrase(it.episode.too_few_later ? "Writes continued until quorum was lost."
                                           : "Writes continued.");
  }
  if (it.cause.kind == Kind::no_majority && it.changed()) {
    return {};  // the headline says it
  }
  constexpr std::int64_t at_once_us = 1000;
  constexpr std::int64_t all_ended_us = 2'000'000;  // all were ended, one after the other
  const std::int64_t last_us = it.how.cluster.heard() == 0 ? all_ended_us : at_once_us;
  if (!it.how.live && !it.episode.after && span->most_us < last_us) {
    return {};  // the record ends with it
  }
  const std::int64_t from_us = it.cause.since.from_us;
  const std::optional<Writes::Waits> seen = it.how.writes.waits(from_us, from_us + span->most_us);
  if (seen && it.episode.after) {
    return waited(it, *seen);
  }
  if (began_unseen(it)) {
    return phrase("Writes were unavailable for at least {}.", {strong(duration_text(*span))});
  }
  return it.lasts && !it.episode.after
             ? phrase("Writes have been unavailable for {}.", {strong(duration_text(*span))})
             : phrase("Writes were unavailable for {}.", {strong(duration_text(*span))});
}

}  // namespace

Text cause_text(const Case& it) {
  const Cause& cause = it.cause;
  switch (cause.kind) {
    case Kind::told_to_end:
      return phrase(
          cause.likely ? "Likely a shutdown: its process {} a moment later." : "Its process {}.",
          {proved("was asked to stop", cause.proof)});
    case Kind::handed_over:
      if (cause.likely) {
        return phrase("Likely on request, or because its disk was full. It reported no reason.");
      }
      return phrase("It was {}.", {proved("asked to transfer leadership", cause.proof)});
    case Kind::removed:
      return phrase("It was {}.", {proved("removed from the cluster", cause.proof)});
    case Kind::failed:
      return cause.text.empty() ? phrase("Its log gives no reason.")
                                : phrase("{}.", {proved(capital(cause.text), cause.proof)});
    case Kind::no_majority:
      if (began_unseen(it)) {
        return phrase("The start of the outage is unknown: their logs end {}.",
                      {proved("without a shutdown message", cause.proof)});
      }
      return phrase("{} {} {}, and every write needs a quorum.",
                    {proved(list_text(missing_members(it)), cause.proof),
                     plain(missing_members(it).size() > 1 ? "were" : "was"),
                     plain(missing_as(it))});
    case Kind::unheard:
      return phrase("It {}, and every write needs a quorum.",
                    {proved("stepped down", cause.proof)});
    case Kind::stopped:
      return stopped(it);
    case Kind::slow_disk:
      return slow_disk(it);
    case Kind::full_disk:
      return phrase("There was {}.", {proved("no space left on its disk", cause.proof)});
    case Kind::stood_still:
      if (!cause.likely && cause.text.empty()) {
        return phrase("Its process {}: it was suspended or starved of CPU.",
                      {proved("did not run", cause.proof)});
      }
      return cause.likely
                 ? phrase(cause.took_us == 0
                              ? "Likely its process was suspended or starved of CPU: it {}."
                              : "Likely its process was suspended or starved of CPU: it {}, then "
                                "resumed.",
                          {proved("logged nothing", cause.proof)})
                 : ordered(cause);
    case Kind::cut_off:
      return cause.likely
                 ? phrase("Likely a network partition: it {} but could not reach a quorum.",
                          {proved("kept running", cause.proof)})
                 : ordered(cause);
    case Kind::deposed:
      return phrase("It had missed the leader's heartbeats and started an election. {}.",
                    {proved("A higher term forces the leader to step down", cause.proof)});
    case Kind::unknown:
      return unknown(it);
  }
  return {};
}

std::vector<Election> failed_elections(const Case& it, std::vector<Election> elections) {
  std::erase_if(elections, [&](const Election& election) {
    const bool is_late =  // by somebody who has not heard of the new leader
        it.changed() && election.asked.from_us > it.episode.after->since.from_us;
    return is_late || is_won(it.episode, election);
  });
  return elections;
}

std::vector<std::string> missing_members(const Case& it) {
  return it.episode.no_majority ? it.episode.missing.names : it.episode.members;
}

std::string missing_as(const Case& it) {
  const Missed& missing = it.episode.missing;
  return missing.all_down      ? "down"
         : missing.all_cut_off ? "partitioned"
         : missing.all_still   ? "paused"
                               : "unavailable";
}

std::optional<When> led_again(const Case& it) {
  if (it.changed()) {
    return it.episode.after->since;
  }
  return it.episode.after ? it.episode.to : std::nullopt;
}

std::optional<Span> no_writes(const Case& it) {
  const Episode& episode = it.episode;
  const When now{it.how.now_us, it.how.now_us};
  if (it.led() && !is_known(it)) {
    return std::nullopt;
  }
  if (it.led() && !it.handed_over()) {
    return between(it.cause.since, led_again(it).value_or(now));
  }
  if (!it.led() && episode.no_majority) {
    return between(*episode.no_majority, episode.majority ? *episode.majority : now);
  }
  return std::nullopt;
}

Text cost_of(const Case& it) {
  Text text = waits(it);
  const std::size_t failed = failed_elections(it, elections_of(it.episode)).size();
  if (failed > 0 && it.changed()) {
    add_sentence(text,
                 phrase("{} failed before one was won.",
                        {plain(capital(count_text(failed, "election", "elections")))}));
  }
  if (const std::uint64_t count = thrown_away(it.episode); count > 0) {
    add_sentence(text,
                 phrase("{} truncated; no committed write was lost.",
                        {plain(capital(count_text(
                            count, "uncommitted entry was", "uncommitted entries were")))}));
  }
  return text;
}

}  // namespace graftd::viz::story
