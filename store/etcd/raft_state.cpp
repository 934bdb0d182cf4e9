#include "store/etcd/raft_state.hpp"

#include "core/text/number.hpp"
#include "store/data_directory.hpp"
#include "store/files/read_file.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

namespace graftd::store::etcd {

namespace {

namespace json = boost::json;
using Members = std::map<std::uint64_t, UnstartedMember>;

void check_member_count(std::size_t count) {
  constexpr std::size_t members_max = 64;
  if (count > members_max) {
    throw CorruptionError("it has more than 64 members");
  }
}

std::uint64_t parse_hex(std::string_view text) {
  return take_number<std::uint64_t>(text, 16).value_or(0);
}

// Returns null if there is no such value.
const json::value& find(const json::value& parent, const std::string& pointer) {
  static const json::value null;
  boost::system::error_code ignored;
  const json::value* found = parent.find_pointer(pointer, ignored);
  return found != nullptr ? *found : null;
}

std::string text_of(const json::value& value) {
  return value.is_string() ? std::string(value.get_string()) : "";
}

// Returns null if `text` is malformed.
json::value parse_json(std::string_view text) {
  json::parse_options options;
  options.max_depth = 512;
  boost::system::error_code ignored;
  return json::parse(text, ignored, {}, options);
}

UnstartedMember parse_member(const json::value& record) {
  UnstartedMember member{text_of(find(record, "/name")), {}, find(record, "/isLearner") == true};
  if (const json::array* urls = find(record, "/peerURLs").if_array()) {
    std::ranges::transform(*urls, std::back_inserter(member.peer_urls), text_of);
  }
  return member;
}

void collect_v2_keys(const json::value& node, RaftState& state) {
  if (const json::object* children = find(node, "/Children").if_object()) {
    for (const auto& child : *children) {
      collect_v2_keys(child.value(), state);
    }
  } else if (node.is_object()) {
    state.v2_keys[text_of(find(node, "/Path"))] = 0;
  }
}

// Raft's configuration says who votes, and etcd's part of the v2 store has the names and URLs.
void load_snapshot(const etcd_log::Snapshot& snapshot, RaftState& state) {
  const json::value store = parse_json(snapshot.data());
  if (!snapshot.data().empty() && !store.is_object()) {
    throw CorruptionError("the store of the v2 API in its .snap file cannot be decoded");
  }
  const etcd_log::Snapshot::ConfState& configuration = snapshot.metadata().conf_state();
  check_member_count(static_cast<std::size_t>(configuration.voters_size()) +
                     static_cast<std::size_t>(configuration.learners_size()));
  for (const auto* ids : {&configuration.voters(), &configuration.learners()}) {
    for (const std::uint64_t id : *ids) {
      const auto read = [&](std::string_view name) {
        return parse_member(parse_json(text_of(find(
            store,
            fmt::format(
                "/Root/Children/0/Children/members/Children/{:x}/Children/{}/Value", id, name)))));
      };
      state.members[id] = {read("attributes").name,
                           read("raftAttributes").peer_urls,
                           ids == &configuration.learners()};
    }
  }
  collect_v2_keys(find(store, "/Root/Children/1"), state);
}

etcd_log::ConfChange parse_conf_change(const etcd_log::Entry& entry) {
  etcd_log::ConfChange change;
  if (entry.type() != etcd_log::Entry::CONF_CHANGE || !change.ParseFromString(entry.data())) {
    throw CorruptionError(fmt::format("entry {} cannot be decoded", entry.index()));
  }
  return change;
}

// The log also has the changes that etcd rejected when it applied them. Its limit on learners may
// have been another one then, so `db` decides whether a further learner was added.
void apply_conf_change(const etcd_log::ConfChange& change,
                       Members& members,
                       const IsKnownMember& is_known) {
  const json::value context = parse_json(change.context());
  const UnstartedMember given = parse_member(context);
  const std::uint64_t id = change.member_id();
  const bool is_url_taken = std::ranges::any_of(members, [&](const auto& other) {
    const std::vector<std::string>& urls = other.second.peer_urls;
    return other.first != id && std::ranges::find_first_of(urls, given.peer_urls) != urls.end();
  });
  const bool has_learner =
      std::ranges::any_of(members, [](const auto& other) { return other.second.is_learner; });
  const bool is_promotion = find(context, "/isPromote") == true;
  const auto member = members.find(id);
  if (change.type() == etcd_log::ConfChange::REMOVE_NODE) {
    members.erase(id);
  } else if (change.type() == etcd_log::ConfChange::UPDATE_NODE) {
    if (member != members.end() && !is_url_taken) {
      member->second.peer_urls = given.peer_urls;
    }
  } else if (member != members.end()) {
    member->second.is_learner = member->second.is_learner && !is_promotion;
  } else if (!is_promotion && !is_url_taken &&
             (!given.is_learner || !has_learner || is_known(id))) {
    members[id] = given;
  }
}

void set_name(Members& members, std::uint64_t id, const std::string& name) {
  if (const auto member = members.find(id); member != members.end() && !name.empty()) {
    member->second.name = name;
  }
}

void apply_v2_request(const etcd_log::V2Request& request, RaftState& state) {
  constexpr std::string_view members_path = "/0/members/";
  const std::string& path = request.path();
  if (path.starts_with(members_path) && path.ends_with("/attributes")) {
    set_name(state.members,
             parse_hex(path.substr(members_path.size())),
             parse_member(parse_json(request.value())).name);
  } else if (request.method() == "SYNC") {
    std::erase_if(state.v2_keys,
                  [&](const auto& key) { return key.second != 0 && key.second <= request.time(); });
  } else if (request.method() == "DELETE" && request.prev_value().empty() &&
             request.prev_index() == 0) {
    state.v2_keys.erase(path);
    if (request.recursive()) {
      state.v2_keys.erase(state.v2_keys.lower_bound(path + '/'),
                          state.v2_keys.lower_bound(path + '0'));
    }
  } else if ((request.method() == "PUT" || request.method() == "POST") && !request.dir() &&
             (path + '/').starts_with("/1/")) {
    // A write that may have failed must not shorten the life of the key.
    const std::string key = request.method() == "POST" ? path + "/*" : path;
    std::int64_t& expiry = state.v2_keys.emplace(key, request.expiration()).first->second;
    expiry = expiry == 0 || request.expiration() == 0 ? 0 : std::max(expiry, request.expiration());
  }
}

etcd_log::Request parse_v3_request(const etcd_log::Entry& entry) {
  etcd_log::Request request;
  if (!request.ParseFromString(entry.data())) {
    request.Clear();
  }
  return request;
}

void apply_entry(const etcd_log::Entry& entry,
                 Index applied,
                 RaftState& state,
                 const IsKnownMember& is_known) {
  etcd_log::V2Request v2;
  if (entry.type() != etcd_log::Entry::NORMAL) {
    apply_conf_change(parse_conf_change(entry), state.members, is_known);
  } else if (parse_v2_request(entry, v2)) {
    apply_v2_request(v2, state);
  } else if (etcd_log::Request v3 = parse_v3_request(entry); v3.has_member_attributes()) {
    set_name(state.members,
             v3.member_attributes().member_id(),
             v3.member_attributes().attributes().name());
  } else if (entry.index() > applied.value && !entry.data().empty()) {
    state.tail[{entry.index()}] = std::move(v3);
  }
  check_member_count(state.members.size());
}

[[noreturn]] void throw_unreadable(const std::string& path, const std::error_code& error) {
  throw StoreError(fmt::format(
      "cannot read {}: {}; run graftd as the user who ran etcd", path, error.message()));
}

// A file of etcd whose name is two hexadecimal numbers and a suffix.
struct NumberedFile {
  std::uint64_t first = 0;  // The sequence number of a segment, or the term of a .snap file.
  std::uint64_t index = 0;  // The first entry of a segment, or the last one of a .snap file.
  std::string path;
  auto operator<=>(const NumberedFile&) const = default;
};

// Returns the files in ascending order. Other files, such as *.broken and *.tmp, are left out.
std::vector<NumberedFile> list_files(const std::string& directory, std::string_view suffix) {
  std::vector<NumberedFile> files;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    const std::uint64_t first = parse_hex(name);
    const std::uint64_t index = parse_hex(name.substr(name.find('-') + 1));
    if (name == fmt::format("{:016x}-{:016x}{}", first, index, suffix)) {
      files.push_back({first, index, entry->path()});
    }
  }
  if (error && error != std::errc::no_such_file_or_directory) {
    throw_unreadable(directory, error);
  }
  std::ranges::sort(files);
  return files;
}

// Does not map the file, because a running etcd may truncate it.
std::string read_etcd_file(const std::string& path) {
  if (std::error_code ignored; std::filesystem::is_other(path, ignored)) {
    throw_unreadable(path, std::make_error_code(std::errc::not_supported));  // A pipe would block.
  }
  auto bytes = read_file(path, std::size_t{2} << 30);
  if (!bytes) {
    throw_unreadable(path, bytes.error().code);
  }
  return *std::move(bytes);
}

Wal read_wal(const std::vector<NumberedFile>& segments, Index start, Index applied) {
  Wal wal{.start = start, .applied = applied};
  auto segment = segments.begin();
  for (auto later = segment; later != segments.end(); ++later) {
    if (later->index <= start.value) {
      segment = later;
    }
  }
  for (; segment != segments.end(); ++segment) {
    try {
      wal.add_segment(read_etcd_file(segment->path), segment + 1 == segments.end());
    } catch (const CorruptionError& error) {
      throw CorruptionError(fmt::format("in {}, {}", segment->path, error.what()));
    }
  }
  return wal;
}

}  // namespace

std::optional<etcd_log::Snapshot> parse_snap_file(const std::string& bytes) {
  etcd_log::SnapFile file;
  etcd_log::Snapshot snapshot;
  const bool is_valid = file.ParseFromString(bytes) && !file.data().empty() &&
                        file.crc() == crc32c(file.data()) && snapshot.ParseFromString(file.data());
  return is_valid ? std::optional(std::move(snapshot)) : std::nullopt;
}

RaftState replay(const etcd_log::Snapshot& snapshot, Wal wal, const IsKnownMember& is_known) {
  RaftState state{.cluster_id = wal.metadata.cluster_id(),
                  .member_id = wal.metadata.member_id(),
                  .snapshot_index = wal.start,
                  .commit_index = wal.commit_index,
                  .last_index = wal.start,
                  .last_term = {snapshot.metadata().term()}};
  if (state.member_id == 0) {
    throw CorruptionError("its log does not name the member");
  }
  load_snapshot(snapshot, state);
  // After a restore by etcd 3.4, only these entries have the names.
  for (const etcd_log::Entry& entry : wal.earlier_conf_changes) {
    const etcd_log::ConfChange change = parse_conf_change(entry);
    set_name(state.members, change.member_id(), parse_member(parse_json(change.context())).name);
  }
  for (etcd_log::Entry& entry : wal.entries) {
    if (entry.term() < state.last_term.value) {
      break;  // A snapshot from the leader has replaced the log to which this entry belonged.
    }
    state.last_index = {entry.index()};
    state.last_term = {entry.term()};
    // Frees each entry, so that a long log is not in memory twice.
    apply_entry(std::exchange(entry, {}), wal.applied, state, is_known);
  }
  if (state.commit_index > state.last_index) {
    throw CorruptionError(fmt::format("its log ends at entry {}, but entry {} was committed",
                                      state.last_index.value,
                                      state.commit_index.value));
  }
  state.is_restored = state.last_term == Term{1} && state.last_index == state.snapshot_index;
  return state;
}

bool has_wal(const std::string& wal_directory) {
  return !list_files(wal_directory, ".wal").empty();
}

// etcd writes a .snap file before its marker, so a crash can leave one that the log lacks.
RaftState read_raft_state(const std::string& snap_directory,
                          const std::string& wal_directory,
                          Index applied,
                          const IsKnownMember& is_known) {
  const std::vector<NumberedFile> segments = list_files(wal_directory, ".wal");
  std::vector<NumberedFile> snap_files = list_files(snap_directory, ".snap");
  std::ranges::reverse(snap_files);
  for (const NumberedFile& file : snap_files) {
    const std::optional<etcd_log::Snapshot> snapshot = parse_snap_file(read_etcd_file(file.path));
    if (!snapshot) {
      continue;
    }
    const Index index{snapshot->metadata().index()};
    const Term term{snapshot->metadata().term()};
    Wal wal = read_wal(segments, index, applied);
    if (wal.snapshot_markers.contains({index, term}) && index <= wal.commit_index) {
      return replay(*snapshot, std::move(wal), is_known);
    }
    if (term == Term{1}) {
      throw StoreError(
          fmt::format("{} was restored from a backup, but {} has another log; move the data "
                      "directory and that log aside, and restore again with that --wal-dir",
                      snap_directory,
                      wal_directory));
    }
  }
  return replay({}, read_wal(segments, {}, applied), is_known);
}

}  // namespace graftd::store::etcd
