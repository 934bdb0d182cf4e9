#include "viz/eventlog/faults.hpp"

#include <algorithm>

namespace graftd::viz {
namespace {

constexpr const char* maker = "chaos";

}  // namespace

bool Faults::take(const FaultChange& fault, const std::string& by) {
  if (fault.begins) {
    return begin(fault, by);
  }
  return std::erase_if(known_, [&](const Known& it) {
           const bool is_meant = by == maker
                                     ? it.made && (fault.nodes.empty() || it.on == fault.nodes)
                                     : it.carrier == by;
           return it.told.id == fault.id && is_meant;
         }) > 0;
}

// What the other of the two told before is completed; what the same one did is replaced.
bool Faults::begin(const FaultChange& fault, const std::string& by) {
  const bool is_made = by == maker;
  const auto find = [&](auto tells) {
    return std::find_if(known_.begin(), known_.end(), [&](const Known& it) {
      return it.told.id == fault.id && tells(it);
    });
  };
  auto same = find([&](const Known& it) {
    return is_made ? it.made && it.on == fault.nodes : it.carrier == by;
  });
  if (same == known_.end()) {
    same = find([&](const Known& it) { return is_made ? !it.made : it.carrier.empty(); });
  }
  const bool is_news = same == known_.end();
  if (is_news) {
    if (known_.size() >= count_max) {
      return false;
    }
    same = known_.emplace(known_.end());
  }
  if (is_made || !same->made) {
    same->told = fault;
  }
  if (is_made) {
    same->made = true;
    same->on = fault.nodes;
  } else {
    same->carrier = by;
  }
  if (!same->carrier.empty()) {
    same->told.nodes = {same->carrier};
  }
  return is_news;
}

void Faults::process_began(const std::string& node) {
  std::erase_if(known_, [&](const Known& it) { return it.carrier == node; });
}

std::vector<FaultChange> Faults::in_force() const {
  std::vector<FaultChange> faults;
  for (const Known& known : known_) {
    faults.push_back(known.told);
  }
  return faults;
}

}  // namespace graftd::viz
