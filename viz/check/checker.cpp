#include "viz/check/checker.hpp"

#include "core/json_writer.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace graftd::viz::check {

void Sequence::put(Seen seen, std::int64_t now_us, const Take& take) {
  Node* const found = node_of(seen, take);
  if (found == nullptr) {
    return;
  }
  Node& node = *found;
  node.heard = ++events_;
  const auto place = std::pair(seen.incarnation, seen.seq);
  if (node.next == 0) {
    // The record of this node begins here: what was before is no loss.
    node.incarnation = seen.incarnation;
    node.next = seen.seq;
  }
  if (place < std::pair(node.incarnation, node.next)) {
    node.other_life = node.other_life || is_of_other_life(node, seen);
    return;  // came before, or was given up
  }
  if (const auto* gap = std::get_if<Gap>(&seen.body);
      gap != nullptr && seen.incarnation == node.incarnation && gap->from != 0 &&
      node.dropped.size() < dropped_max) {
    std::uint64_t& to = node.dropped[gap->from];
    to = std::max(to, gap->to);
  }
  if (node.waiting.empty()) {
    node.waiting_since_us = now_us;
  }
  node.waiting.emplace(place, std::move(seen));
  deliver_ready(node, take);
  const std::size_t most = waits_ ? waiting_max : 0;
  while (node.waiting.size() > most) {
    give_up(node, take);
  }
}

Sequence::Node* Sequence::node_of(const Seen& seen, const Take& take) {
  const std::string name = counter_of(seen);
  if (const auto known = nodes_.find(name); known != nodes_.end()) {
    return &known->second;
  }
  if (nodes_.size() >= nodes_max && !forget_a_client(take)) {
    return nullptr;
  }
  Node& node = nodes_[name];
  node.is_client = is_of_client(seen);
  return &node;
}

bool Sequence::forget_a_client(const Take& take) {
  auto silent = nodes_.end();
  for (auto it = nodes_.begin(); it != nodes_.end(); ++it) {
    if (it->second.is_client &&
        (silent == nodes_.end() || it->second.heard < silent->second.heard)) {
      silent = it;
    }
  }
  if (silent == nodes_.end()) {
    return false;
  }
  while (!silent->second.waiting.empty()) {
    give_up(silent->second, take);
  }
  nodes_.erase(silent);
  return true;
}

void Sequence::expire(std::int64_t now_us, const Take& take) {
  for (auto& [name, node] : nodes_) {
    if (!node.waiting.empty() && now_us - node.waiting_since_us >= wait_us) {
      give_up(node, take);
      node.waiting_since_us = now_us;
    }
  }
}

void Sequence::flush(const Take& take) {
  for (auto& [name, node] : nodes_) {
    while (!node.waiting.empty()) {
      give_up(node, take);
    }
  }
}

// An event that is told twice has the same time both times.
bool Sequence::is_of_other_life(const Node& node, const Seen& seen) {
  return seen.incarnation == node.incarnation &&
         ((seen.seq == 1 && node.first && *node.first != seen.stamp) ||
          (seen.seq + 1 == node.next && node.last && *node.last != seen.stamp));
}

void Sequence::deliver(Node& node, Seen seen, const Take& take) {
  if (seen.incarnation != node.incarnation) {
    node.first.reset();
  }
  if (seen.seq == 1) {
    node.first = seen.stamp;
  }
  node.last = seen.stamp;
  node.incarnation = seen.incarnation;
  node.next = seen.seq + 1;
  seen.lost = std::exchange(node.lost, 0);
  seen.other_life = std::exchange(node.other_life, false);
  take(std::move(seen));
}

void Sequence::deliver_ready(Node& node, const Take& take) {
  while (!node.waiting.empty()) {
    const auto first = node.waiting.begin();
    const auto [incarnation, seq] = first->first;
    // What the last incarnation told may be on its way still, but the first of a new one is told
    // when the old one is no more, on the same way.
    const bool begins = incarnation > node.incarnation && seq == 1;
    if (!begins && (incarnation != node.incarnation || seq != node.next)) {
      if (incarnation == node.incarnation && skip_dropped(node)) {
        continue;
      }
      return;
    }
    if (begins) {
      node.dropped.clear();
    }
    Seen seen = std::move(first->second);
    node.waiting.erase(first);
    deliver(node, std::move(seen), take);
  }
}

bool Sequence::skip_dropped(Node& node) {
  for (const auto& [from, to] : node.dropped) {
    if (from <= node.next && node.next <= to) {
      node.lost += to - node.next + 1;
      node.next = to + 1;
      return true;
    }
  }
  return false;
}

void Sequence::give_up(Node& node, const Take& take) {
  if (node.waiting.empty()) {
    return;
  }
  const auto first = node.waiting.begin();
  const auto [incarnation, seq] = first->first;
  const std::uint64_t expected = incarnation == node.incarnation ? node.next : 1;
  node.lost += seq - std::min(seq, expected);
  if (incarnation != node.incarnation) {
    node.dropped.clear();
  }
  Seen seen = std::move(first->second);
  node.waiting.erase(first);
  deliver(node, std::move(seen), take);
  deliver_ready(node, take);
}

}  // namespace graftd::viz::check

namespace graftd::viz {

using check::Finding;
using check::Property;
using check::Report;
using check::Verdict;

Checker::Checker(bool recorded)
    : recorded_(recorded), sequence_(!recorded), properties_(check::all_properties()) {}

void Checker::put(check::Seen seen, std::int64_t now_us) {
  if (!belongs(seen)) {
    return;
  }
  model_.set_now(now_us);
  sequence_.put(std::move(seen), now_us, [this](const check::Seen& next) { take(next); });
}

void Checker::settle(std::int64_t now_us) {
  model_.set_now(now_us);
  sequence_.expire(now_us, [this](const check::Seen& next) { take(next); });
  settle_rules(false);
}

void Checker::finish() {
  sequence_.flush([this](const check::Seen& next) { take(next); });
  settle_rules(true);
}

void Checker::take(const check::Seen& seen) {
  ++events_;
  note_older_copy(seen);
  model_.forget(seen);
  model_.note(seen);
  for (Property& property : properties_) {
    property.rule->look(seen, model_, property.report);
  }
  model_.apply(seen);
  if (events_ % settle_every == 0) {
    settle_rules(false);
  }
}

// A server that has not joined yet tells no run. In another cluster the same names are other
// servers, who count from 1 again.
bool Checker::belongs(const check::Seen& seen) {
  if (seen.run.empty() || seen.run == run_) {
    return true;
  }
  if (ended_runs_.contains(seen.run)) {
    return false;
  }
  if (!run_.empty()) {
    ended_runs_.insert(run_);
    if (ended_runs_.size() > runs_max) {
      ended_runs_.erase(ended_runs_.begin());
    }
    sequence_ = check::Sequence(!recorded_);
    properties_ = check::all_properties();
    const std::int64_t now_us = model_.now_us();
    model_ = {};
    model_.set_now(now_us);
  }
  run_ = seen.run;
  return true;
}

// A backup of all disks that is put back takes the whole cluster to an earlier time: terms, votes
// and entries come again, and nothing can be held against them. What was found before stays.
void Checker::note_older_copy(const check::Seen& seen) {
  if (const auto* change = std::get_if<check::Membership>(&seen.body)) {
    if (change->kind == "promote") {
      older_copies_.clear();
    }
    return;
  }
  if (!model_.is_older_copy(seen)) {
    return;
  }
  older_copies_.insert(seen.node);
  const std::size_t voters = std::get<check::Start>(seen.body).voters.size();
  if (older_copies_.size() < voters / 2 + 1) {
    return;
  }
  older_copies_.clear();
  std::vector<Property> anew = check::all_properties();
  for (std::size_t i = 0; i < anew.size(); ++i) {
    anew[i].report = std::move(properties_[i].report);
  }
  properties_ = std::move(anew);
  const std::int64_t now_us = model_.now_us();
  model_ = {};
  model_.set_now(now_us);
}

void Checker::settle_rules(bool ends) {
  for (Property& property : properties_) {
    property.rule->settle(model_, property.report, ends);
  }
}

Verdict Checker::verdict() const {
  Verdict all = Verdict::holds;
  for (const Property& property : properties_) {
    const Verdict one = property.report.verdict();
    if (one == Verdict::violated || all == Verdict::holds) {
      all = one;
    }
  }
  return all;
}

std::vector<CheckFinding> Checker::take_new() {
  std::vector<CheckFinding> all;
  for (Property& property : properties_) {
    for (Finding& finding : property.report.take_new()) {
      all.push_back({property.name, property.title, std::move(finding)});
    }
  }
  return all;
}

namespace {

constexpr std::size_t witnesses_max = 16;

std::vector<std::string> few(std::vector<std::string> witnesses) {
  witnesses.resize(std::min(witnesses.size(), witnesses_max));
  return witnesses;
}

// The finding that the verdict rests on; null when it holds.
const Finding* deciding(const Report& report) {
  const bool violated = report.verdict() == Verdict::violated;
  const auto found = std::find_if(report.findings().begin(),
                                  report.findings().end(),
                                  [&](const Finding& it) { return it.violated == violated; });
  return found == report.findings().end() ? nullptr : &*found;
}

void append_witnesses(std::string& out, const std::vector<std::string>& witnesses) {
  out += ",\"evidence\":[";
  append_list(out, few(witnesses), [&](const std::string& id) { append_ascii(out, id); });
  out += ']';
}

void append_finding(std::string& out, const Finding& finding) {
  out += finding.violated ? "{\"violated\":true" : "{\"violated\":false";
  append_field(out, "message", finding.message);
  append_witnesses(out, finding.witnesses);
  out += '}';
}

void append_property(std::string& out, const Property& property, std::uint64_t upto) {
  const Report& report = property.report;
  const Finding* finding = deciding(report);
  const bool unknown = report.verdict() == Verdict::unknown;
  out += "{\"name\":";
  append_ascii(out, property.name);
  append_field(out, "title", property.title);
  append_field(out, "verdict", check::name_of(report.verdict()));
  append_field(out, "count", report.checked());
  append_field(out, "violations", report.violations());
  append_field(out, "unknown", report.unknowns());
  append_field(out, "upto", upto);
  append_field(out, "missing", unknown && finding != nullptr ? finding->message : "");
  append_witnesses(out, finding == nullptr ? std::vector<std::string>() : finding->witnesses);
  out += ",\"findings\":[";
  append_list(out, report.findings(), [&](const Finding& it) { append_finding(out, it); });
  out += "]}";
}

std::string padded(std::string text, std::size_t width) {
  text.resize(std::max(width, text.size()), ' ');
  return text;
}

}  // namespace

std::string checks_json(const Checker& checker, std::uint64_t upto) {
  if (checker.events() == 0) {
    return "[]";  // "holds" would say that somebody looked
  }
  std::string out = "[";
  append_list(out, checker.properties(), [&](const Property& property) {
    append_property(out, property, upto);
  });
  return out + "]";
}

std::string checks_table(const Checker& checker) {
  constexpr std::size_t title_width = 24;
  constexpr std::size_t verdict_width = 10;
  std::string out = padded("invariant", title_width) + padded("verdict", verdict_width) +
                    "checked  violated  unknown\n";
  for (const Property& property : checker.properties()) {
    const Report& report = property.report;
    out += padded(property.title, title_width) +
           padded(std::string(check::name_of(report.verdict())), verdict_width) +
           padded(std::to_string(report.checked()), 9) +
           padded(std::to_string(report.violations()), 10) + std::to_string(report.unknowns()) +
           "\n";
    for (const Finding& finding : report.findings()) {
      out += std::string("  ") + (finding.violated ? "violated: " : "unknown: ") + finding.message;
      for (const std::string& id : few(finding.witnesses)) {
        out += " " + id;
      }
      out += "\n";
    }
  }
  return out;
}

}  // namespace graftd::viz
