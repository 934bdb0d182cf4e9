#include "store/etcd/snapshot_writer.hpp"

#include "core/base/ensure.hpp"
#include "core/text/json_writer.hpp"
#include "store/etcd/row_name.hpp"
#include "store/etcd/snapshot_file.hpp"
#include "store/etcd/users.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <etcd_records.pb.h>
#include <tuple>

namespace graftd::store::etcd {

namespace {

// A new store is at revision 1, so this is the first revision with a change.
constexpr Revision first_change{2};

void check_openssl(int status) { ensure(status == 1, "OpenSSL computes SHA-256"); }

bool is_newer(const kv::KeyValue& a, const kv::KeyValue& b) {
  return std::tie(a.versioned.mod_revision, a.key) > std::tie(b.versioned.mod_revision, b.key);
}

boost::json::array to_urls(const std::vector<std::string>& urls, const std::string& address) {
  return urls.empty() ? boost::json::array{"http://" + address}
                      : boost::json::array(urls.begin(), urls.end());
}

std::map<std::string, std::string> encode_members(const Configuration& configuration) {
  std::map<std::string, std::string> records;
  const auto add = [&](std::uint64_t id,
                       const std::string& name,
                       bool is_learner,
                       const boost::json::array& peer_urls,
                       const boost::json::array& client_urls) {
    records[fmt::format("{:x}", id)] =
        boost::json::serialize(boost::json::object{{"id", id},
                                                   {"peerURLs", peer_urls},
                                                   {"isLearner", is_learner},
                                                   {"name", to_valid_utf8(name)},
                                                   {"clientURLs", client_urls}});
  };
  for (const auto& [name, member] : configuration.members) {
    add(member_id_of(name, member),
        name.text,
        member.is_permanent_learner(),
        to_urls(member.peer_urls, member.raft_address),
        to_urls(member.client_urls, member.http_address));
  }
  for (const auto& [id, member] : configuration.unstarted) {
    if (!member.peer_urls.empty()) {
      add(id, member.name, member.is_learner, to_urls(member.peer_urls, ""), {});
    }
  }
  return records;
}

// An automatic alarm is raised again if the data still does not fit.
std::map<std::string, std::string> encode_alarms(const kv::Alarms& alarms) {
  std::map<std::string, std::string> records;
  for (const kv::Alarm& alarm : alarms.all()) {
    etcd_records::Alarm record;
    record.set_member_id(alarm.member_id);
    record.set_type(static_cast<std::uint32_t>(alarm.type));
    if (!alarm.is_automatic) {
      records[record.SerializeAsString()] = "";
    }
  }
  return records;
}

}  // namespace

Buckets encode_buckets(const kv::AuthRecord& auth,
                       const kv::Alarms& alarms,
                       const Configuration& configuration) {
  const bool has_users = auth.revision != Revision{};
  auth::AuthState state = has_users ? auth::decode_auth_state(auth.bytes) : auth::AuthState{};
  // A login that was ended after the backup must not be valid again.
  std::erase_if(state.tokens, [](const auto& token) { return token.second.from_login; });
  const AuthBuckets users = to_etcd(state, auth.revision);
  etcd_records::Extension extension;
  extension.set_auth_digest(users.digest().value);
  extension.set_auth_state(auth::encode_auth_state(state));
  return {{"alarm", encode_alarms(alarms)},
          {"auth", users.settings},
          {"authRoles", users.roles},
          {"authUsers", users.users},
          {"graftd", {{"extension", extension.SerializeAsString()}}},
          {"members", encode_members(configuration)}};
}

Buckets copy_buckets(const BoltFile& file) {
  Buckets buckets;
  file.for_each_bucket([&](std::string_view name) {
    if (name == "key" || name == "lease" || name == "graftd_stamps") {
      return;
    }
    std::map<std::string, std::string>& pairs = buckets[std::string(name)];
    file.for_each(name, [&](auto key, auto value) { pairs.emplace(key, value); });
  });
  buckets["alarm"].clear();
  buckets["meta"].erase("storageVersion");  // etcd 3.6 exits on a later one.
  return buckets;
}

SnapshotWriter::SnapshotWriter(Manifest manifest)
    : manifest_(std::move(manifest)), checksum_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
  check_openssl(checksum_ ? EVP_DigestInit_ex(checksum_.get(), EVP_sha256(), nullptr) : 0);
}

std::optional<Revision> SnapshotWriter::base_revision() const {
  return first_revision() > first_change ? std::optional(first_revision()) : std::nullopt;
}

Revision SnapshotWriter::first_revision() const {
  return std::max(manifest_.revisions.compacted, first_change);
}

void SnapshotWriter::add(const kv::KeyValue& kv) {
  if (kv.versioned.mod_revision < first_revision()) {
    unwritten_keys_.push_back(kv);
    std::ranges::push_heap(unwritten_keys_, is_newer);
  }
}

bool SnapshotWriter::write_keys() {
  constexpr std::uint64_t bytes_target = kv::load_batch_bytes;
  for (std::uint64_t bytes = 0; bytes < bytes_target && !unwritten_keys_.empty();) {
    std::ranges::pop_heap(unwritten_keys_, is_newer);
    const auto& [key, versioned] = unwritten_keys_.back();
    write_key(key, versioned);
    bytes += kv::Quota::key_cost(key.size(), versioned.value.size(), {}).encoded;
    unwritten_keys_.pop_back();
  }
  return !unwritten_keys_.empty();
}

void SnapshotWriter::write_key(std::string_view key, const kv::VersionedValue& versioned) {
  add_row(versioned.mod_revision, key, &versioned);
}

void SnapshotWriter::add(const kv::WatchEvent& event) {
  constexpr std::size_t stamps_per_row = 4096;
  if (event.revision > manifest_.revisions.current) {
    return;
  }
  if (event.revision != row_revision_) {
    if (stamps_.size() == stamps_per_row) {
      end_stamps_row();
    }
    stamps_.push_back(event.stamp);
  }
  add_row(event.revision, event.key, event.current ? &*event.current : nullptr);
}

void SnapshotWriter::end_stamps_row() {
  etcd_records::Stamps row;
  std::map<Author, std::uint32_t> numbers;
  WallInstant previous;
  for (const auto& [time, author] : stamps_) {
    row.add_time_steps_us((time - previous).count());
    previous = time;
    if (author && !numbers.contains(*author)) {
      numbers.emplace(*author, numbers.size() + 1);
      etcd_records::Stamps::Author& added = *row.add_authors();
      added.set_user(author->user);
      added.set_address(author->address);
      added.set_is_lease_expiry(author->is_lease_expiry);
    }
    row.add_author_numbers(author ? numbers.at(*author) : 0);
  }
  if (std::ranges::any_of(stamps_, &kv::Stamp::is_known)) {
    stamps_rows_[to_big_endian(row_revision_.value + 1 - stamps_.size())] = row.SerializeAsString();
  }
  stamps_.clear();
}

void SnapshotWriter::add_row(Revision revision,
                             std::string_view key,
                             const kv::VersionedValue* value) {
  if (revision == row_revision_) {
    ++row_position_;
  } else {
    row_revision_ = revision;
    row_position_ = 0;
  }
  QueuedRow row{.name = row_name(revision, row_position_), .key = std::string(key)};
  if (value != nullptr) {
    row.value = *value;
  } else {
    row.name += "t";  // This suffix marks a tombstone.
  }
  queued_rows_.push_back(std::move(row));
  write_rows();
}

void SnapshotWriter::write_rows() {
  for (; !queued_rows_.empty(); queued_rows_.pop_front()) {
    auto& [name, key, value] = queued_rows_.front();
    if (value && !is_first_pass() && !value->value.load_if_resident()) {
      return;
    }
    etcd_records::KeyValue record;
    record.set_key(std::move(key));
    if (value) {
      record.set_create_revision(value->metadata.create_revision.value);
      record.set_mod_revision(value->mod_revision.value);
      record.set_version(value->metadata.version);
      record.set_value(is_first_pass() ? std::string(value->value.size(), '\0')
                                       : value->value.bytes().str());
      record.set_lease(value->metadata.lease.value);
    }
    bolt_.add(std::move(name), record.SerializeAsString());
    collect_output();
  }
}

std::vector<kv::Value> SnapshotWriter::missing_values() const {
  std::vector<kv::Value> values;
  std::size_t bytes = 0;
  for (auto row = queued_rows_.begin(); row != queued_rows_.end() && bytes < kv::load_batch_bytes;
       ++row) {
    values.push_back(row->value ? row->value->value : kv::Value());
    bytes += values.back().size();
  }
  return values;
}

void SnapshotWriter::add_values(const std::vector<kv::Value>& loaded) {
  for (std::size_t i = 0; i < loaded.size(); ++i) {
    if (std::optional<kv::VersionedValue>& value = queued_rows_.at(i).value) {
      value->value = loaded[i];
    }
  }
  write_rows();
}

void SnapshotWriter::add_bucket(const std::string& name,
                                const std::map<std::string, std::string>& pairs) {
  for (const auto& [key, value] : pairs) {
    bolt_.add(key, value);
  }
  bolt_.end_bucket(name);
}

void SnapshotWriter::add_manifest() {
  for (const auto& [id, ttl] : manifest_.leases) {
    etcd_records::Lease lease;
    lease.set_id(id.value);
    lease.set_ttl(std::chrono::ceil<std::chrono::seconds>(ttl).count());
    bolt_.add(to_big_endian(id.value), lease.SerializeAsString());
  }
  bolt_.end_bucket("lease");

  Buckets buckets = manifest_.buckets;
  std::map<std::string, std::string>& meta = buckets["meta"];
  if (const Revision compacted = manifest_.revisions.compacted; compacted != Revision{}) {
    meta["finishedCompactRev"] = row_name(compacted, 0);
    meta["scheduledCompactRev"] = row_name(compacted, 0);
  }
  std::map<std::string, std::string>& own = buckets["graftd"];
  etcd_records::Extension extension;
  const bool is_valid = extension.ParseFromString(own["extension"]);
  ensure(is_valid, "SnapshotFile has checked a copied extension");
  extension.set_revision(manifest_.revisions.current.value);
  extension.set_cluster(manifest_.cluster.text);
  extension.set_time_us(manifest_.time_us);
  own["extension"] = extension.SerializeAsString();
  own["format"] = to_big_endian(buckets_format);
  for (const auto& [name, pairs] : buckets) {
    add_bucket(name, pairs);
  }
  end_stamps_row();
  add_bucket("graftd_stamps", std::exchange(stamps_rows_, {}));
}

bool SnapshotWriter::end_pass() {
  ensure(queued_rows_.empty(), "a pass ends after all its rows are written");
  // etcdutl takes the store's revision from the last row. A revision jump has no changes, so it
  // gets the empty row with which etcdutl records its own jumps.
  if (base_revision() && row_revision_ < manifest_.revisions.current) {
    bolt_.add(row_name(manifest_.revisions.current, 0), "");
  }
  bolt_.end_bucket("key");
  add_manifest();
  const BoltWriter::Layout layout = bolt_.finish();
  collect_output();
  if (is_first_pass()) {
    layout_ = layout;
    bolt_ = BoltWriter(layout);
    row_revision_ = {};
    return true;
  }
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  check_openssl(EVP_DigestFinal_ex(checksum_.get(), hash.data(), nullptr));
  output_.append(hash.begin(), hash.end());
  is_finished_ = true;
  return layout == layout_;
}

std::uint64_t SnapshotWriter::file_bytes() const {
  return layout_.value().page_count * BoltWriter::page_bytes + SHA256_DIGEST_LENGTH;
}

void SnapshotWriter::collect_output() {
  const std::string bytes = bolt_.take_output();
  if (!is_first_pass() && !bytes.empty()) {
    check_openssl(EVP_DigestUpdate(checksum_.get(), bytes.data(), bytes.size()));
    output_ += bytes;
  }
}

}  // namespace graftd::store::etcd
