#include "viz/server/timeline_delta.hpp"

#include "viz/json_value.hpp"
#include "viz/timeline/json.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>
#include <set>
#include <utility>

namespace graftd::viz {
namespace {

// A page knows itself how late it is, and how long what lasts has lasted.
std::string without_clock(const story::Story& story) {
  story::Story frame = {
      .members = story.members, .now = story.now, .reign = story.reign, .quiet = story.quiet};
  const std::int64_t now_us = std::exchange(frame.now.at_us, 0);
  const auto forget_now = [&](auto& spans) {
    for (auto& span : spans) {
      span.to_us = span.to_us == now_us ? 0 : span.to_us;
    }
  };
  forget_now(frame.reign);
  forget_now(frame.quiet);
  return to_json(frame);
}

}  // namespace

void StoryNews::take(story::Story story) {
  const std::uint64_t next = version_ + 1;
  note_gone(story, next);
  story.incidents.resize(std::min(story.incidents.size(), incidents_max));
  std::map<std::string, Told> incidents;
  for (const story::Incident& incident : story.incidents) {
    Told told{.json = to_json(incident), .version = next};
    const auto before = incidents_.find(incident.id);
    if (before != incidents_.end() && before->second.json == told.json) {
      told.version = before->second.version;
    } else {
      version_ = next;
    }
    incidents.insert_or_assign(incident.id, std::move(told));
  }
  incidents_ = std::move(incidents);
  if (std::string frame = without_clock(story); frame != frame_) {
    frame_ = std::move(frame);
    version_ = next;
  }
  story_ = std::move(story);
}

void StoryNews::note_gone(const story::Story& story, std::uint64_t version) {
  std::set<std::string> told;
  for (const story::Incident& incident : story.incidents) {
    told.insert(incident.id);
  }
  std::erase_if(gone_, [&](const auto& gone) { return told.contains(gone.first); });
  for (const auto& [id, incident] : incidents_) {
    if (!told.contains(id)) {
      gone_.emplace_back(id, version);
      version_ = version;
    }
  }
  while (gone_.size() > gone_max) {
    gone_.pop_front();
  }
}

std::string StoryNews::since(std::uint64_t known) const {
  story::Story news = story_;
  std::erase_if(news.incidents, [&](const story::Incident& incident) {
    return incidents_.at(incident.id).version <= known;
  });
  boost::json::array gone;
  for (const auto& [id, version] : gone_) {
    if (version > known && known > 0) {
      gone.push_back(string_value(id));
    }
  }
  boost::json::object message{{"type", "story"}, {"gone", std::move(gone)}};
  for (auto& field : to_json_object(news)) {
    message[field.key()] = std::move(field.value());
  }
  return boost::json::serialize(message);
}

}  // namespace graftd::viz
