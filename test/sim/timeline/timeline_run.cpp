#include "test/sim/timeline/timeline_run.hpp"

#include "cmd/sim/nemesis.hpp"
#include "cmd/sim/simulation.hpp"
#include "cmd/sim/violation.hpp"
#include "test/sim/timeline/ground_truth.hpp"
#include "test/sim/timeline/links.hpp"
#include "viz/json_value.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <boost/json/monotonic_resource.hpp>

#include <algorithm>
#include <map>
#include <utility>

namespace graftd::sim {

namespace {

namespace story = viz::story;

// As a healthy node says that it is there.
constexpr Duration figures_interval = std::chrono::seconds(1);

// What comes to vizor, and what it makes of it.
class Listener {
 public:
  explicit Listener(const EventLines::Tell& tell) : tell_(tell) {}

  void hear(const ToldLine& line);

  // When it was first told that a term has a leader.
  const std::map<std::uint64_t, Duration>& reigns() const { return reigns_; }

  // Whether somebody lost the connection with this server then.
  bool has_lost(const std::string& server, Duration from, Duration to) const;

  story::Story story() const { return teller_.ended(); }

 private:
  void note_leader(const boost::json::object& event, Duration at);
  void note_loss(const boost::json::object& event, Duration at);

  const EventLines::Tell& tell_;
  story::Teller teller_{{.members = 16, .incidents = 2000, .rows = 40}};
  std::map<std::uint64_t, Duration> reigns_;
  std::vector<std::pair<std::string, Duration>> losses_;
};

// By one clock, as in vizor's record.
void Listener::hear(const ToldLine& line) {
  if (tell_) {
    tell_(line);
  }
  boost::json::monotonic_resource storage;
  std::optional<boost::json::value> value = viz::parse_json(line.text, &storage);
  require(value && value->is_object(), "an event line is JSON", [&] { return line.text; });
  boost::json::object& event = value->get_object();
  event["at"] = (wall_start + line.at).count();
  note_leader(event, line.at);
  note_loss(event, line.at);
  if (const std::optional<story::Sign> sign = story::read_sign(event)) {
    teller_.take(*sign);
  }
}

void Listener::note_leader(const boost::json::object& event, Duration at) {
  const std::string_view type = viz::text_of(event, "type");
  const boost::json::object* d = viz::find_object(event, "d");
  const bool is_led =
      d != nullptr &&
      (type == "role.change" ? viz::text_of(*d, "to") == "leader"
                             : type == "leader.seen" && !viz::text_of(*d, "leader").empty());
  if (is_led) {
    const auto [reign, is_new] = reigns_.emplace(viz::number_of(event, "term").value_or(0), at);
    reign->second = std::min(reign->second, at);
  }
}

void Listener::note_loss(const boost::json::object& event, Duration at) {
  const boost::json::object* d = viz::find_object(event, "d");
  if (d != nullptr && viz::text_of(event, "type") == "peer.conn" &&
      viz::text_of(*d, "state") == "down") {
    losses_.emplace_back(viz::text_of(*d, "peer"), at);
  }
}

bool Listener::has_lost(const std::string& server, Duration from, Duration to) const {
  return std::any_of(losses_.begin(), losses_.end(), [&](const auto& loss) {
    return loss.first == server && from <= loss.second && loss.second <= to;
  });
}

void tell_figures(Cluster& cluster) {
  for (const std::unique_ptr<Node>& node : cluster.nodes) {
    if (node->running() && !node->paused()) {
      node->take(Report{event::NodeStat{}});
    }
  }
  cluster.schedule.after(figures_interval, [&cluster] { tell_figures(cluster); });
}

bool is_one_of(const Troubles& found, const Troubles& wanted) {
  return !found.empty() && std::includes(wanted.begin(), wanted.end(), found.begin(), found.end());
}

// What ended the reign before, and how much of that anybody could know.
void explain(Reigned& reign,
             Duration at,
             const StoryPlan& plan,
             const Witness& witness,
             const Listener& listener) {
  constexpr Duration last_words_max = std::chrono::milliseconds(1200);
  const std::size_t before = number_of(NodeId{reign.before});
  reign.troubles = witness.why_gone(before, at);
  // Who is told to end hands over first: an order to do so, just before, cannot be told from that.
  constexpr Duration at_once = std::chrono::milliseconds(200);
  if (reign.troubles.contains(Trouble::asked_to_hand_over) &&
      witness.of(before, at, at + at_once).contains(Trouble::told_to_end)) {
    reign.troubles.insert(Trouble::told_to_end);
  }
  // Whose disk hangs ends before its farewell is out.
  if (reign.troubles.contains(Trouble::told_to_end) &&
      (reign.troubles.contains(Trouble::slow_disk) ||
       reign.troubles.contains(Trouble::full_disk))) {
    reign.troubles.insert({Trouble::killed, Trouble::asked_to_hand_over});
  }
  reign.is_told =
      plan.faults_told && is_one_of(reign.troubles, {Trouble::killed, Trouble::stood_still});
  const bool tells_little = plan.plan.options.trace == Trace::core && !plan.faults_told;
  const bool stood_still = reign.troubles.contains(Trouble::stood_still);
  reign.is_hidden = tells_little && (stood_still || reign.troubles.contains(Trouble::cut_off));
  // Who hears too few cannot tell why; nor can who has stood still, and is back before others have
  // elected.
  const bool is_back = !witness.of(before, at, at).contains(Trouble::stood_still);
  if (reign.troubles.contains(Trouble::too_few_awake) || (tells_little && stood_still && is_back)) {
    reign.plausible.insert(Trouble::cut_off);
  }
  // Who is killed while it is cut off leaves no broken connection, as if it stood still.
  if (reign.troubles.contains(Trouble::killed) && reign.troubles.contains(Trouble::cut_off)) {
    reign.plausible.insert(Trouble::stood_still);
  }
  // Who is killed before it is heard again may have been killed at once, unless a connection with
  // it stood until then.
  const std::optional<Duration> killed = witness.killed_unheard(before, at);
  if (killed && !listener.has_lost(reign.before, at, *killed + at_once)) {
    reign.plausible.insert(Trouble::killed);
  }
  // An order to take over comes late to who stands still, when its reason may be over.
  const Duration late = at - plan.plan.fault_length_max;
  if (reign.troubles.empty() &&
      witness.of(number_of(NodeId{reign.leader}), late, at).contains(Trouble::stood_still) &&
      witness.of(before, late, at).contains(Trouble::full_disk)) {
    reign.plausible.insert(Trouble::full_disk);
  }
  // Who is told to end hands over first.
  if (reign.troubles.contains(Trouble::asked_to_hand_over) &&
      witness.of(before, at, at + last_words_max).contains(Trouble::told_to_end)) {
    reign.plausible.insert(Trouble::told_to_end);
  }
}

// Those of whom anybody has told, in the order of time. Who wins a term when a later one has its
// leader is followed by nobody.
std::vector<Reigned> record_of(const StoryPlan& plan,
                               const Cluster& cluster,
                               const Witness& witness,
                               const Listener& listener) {
  std::vector<std::pair<Duration, std::uint64_t>> told;
  for (const auto& [term, at] : listener.reigns()) {
    told.emplace_back(at, term);
  }
  std::sort(told.begin(), told.end());
  std::vector<Reigned> record;
  for (const auto& [at, term] : told) {
    if (!record.empty() && term < record.back().term) {
      continue;
    }
    Reigned reign{.term = term,
                  .leader = cluster.checker.leaders().at(Term{term}).text,
                  .before = record.empty() ? "" : record.back().leader,
                  .troubles = {},
                  .plausible = {}};
    if (!record.empty()) {
      explain(reign, at, plan, witness, listener);
    }
    record.push_back(std::move(reign));
  }
  return record;
}

}  // namespace

StoryRun run_story(const StoryPlan& wanted, const StoryWatch& watch) {
  Cluster cluster(wanted.plan);
  cluster.print_with(watch.print);
  Administrator administrator(cluster);
  Nemesis nemesis(cluster, administrator);
  Clients clients(cluster.nodes,
                  wanted.plan.clients,
                  cluster.desk,
                  cluster.schedule,
                  cluster.chance,
                  cluster.counts);
  Links links(cluster);
  Witness witness(cluster, administrator);
  Listener listener(watch.tell);
  EventLines lines(cluster.schedule, [&](const ToldLine& line) { listener.hear(line); });
  // That a fault will end is told when it does.
  FaultLines faults(cluster.schedule, [&](const ToldLine& line) {
    cluster.schedule.at(line.at, [&listener, line] { listener.hear(line); });
  });
  cluster.tell(lines, false);
  clients.tell(lines);
  if (wanted.faults_told) {
    cluster.tell_faults(faults);
  }
  StoryRun run;
  try {
    cluster.boot();
    links.start();
    witness.start();
    tell_figures(cluster);
    nemesis.start();
    clients.start();
    cluster.schedule.run_until(wanted.plan.length);
    nemesis.stop();
    clients.stop();
    administrator.go_by_the_book();
    Recovery(cluster, administrator, clients).run();
  } catch (const Broken& broken) {
    run.broken = broken.what();
  }
  run.story = listener.story();
  run.record = record_of(wanted, cluster, witness, listener);
  return run;
}

}  // namespace graftd::sim
