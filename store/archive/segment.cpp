#include "store/archive/segment.hpp"

#include "core/base/bytes.hpp"
#include "core/base/ensure.hpp"
#include "store/data_directory.hpp"

#include <climits>
#include <fmt/format.h>
#include <openssl/sha.h>
#include <zlib.h>

#include <algorithm>
#include <utility>

namespace graftd::store::archive {
namespace {

constexpr std::string_view magic_prefix = "graftd segment ";
constexpr std::string_view magic = "graftd segment 1\n";
constexpr std::int64_t time_us_max = 253'402'300'800'000'000;  // The year 10000.

void require(bool condition, const char* defect) {
  if (!condition) {
    throw CorruptionError(defect);
  }
}

std::string deflate_all(std::string_view bytes) {
  constexpr int level = 3;  // The higher levels take twice as long.
  uLongf size = compressBound(bytes.size());
  std::string compressed(size, '\0');
  ensure(compress2(reinterpret_cast<Bytef*>(compressed.data()),
                   &size,
                   reinterpret_cast<const Bytef*>(bytes.data()),
                   bytes.size(),
                   level) == Z_OK,
         "zlib compresses into a buffer of its own bound");
  compressed.resize(size);
  return compressed;
}

// Revisions and times are stored as differences, which compress well.
std::string encode_index(const Batch& batch) {
  std::string index;
  ByteWriter out(index);
  out.varint(batch.lease_ttls.size());
  for (const auto& [lease, ttl_s] : batch.lease_ttls) {
    out.varint(lease.value);
    out.varint(ttl_s);
  }
  const Change* previous = nullptr;
  for (const Change& change : batch.changes) {
    const bool begins_revision =
        previous == nullptr || previous->version.revision != change.version.revision;
    out.boolean(begins_revision);
    if (begins_revision) {
      const WallInstant time = change.stamp.time;
      out.signed_varint((time - (previous ? previous->stamp.time : WallInstant{})).count());
      out.signed_varint(change.not_before == WallInstant{} ? 0
                                                           : (time - change.not_before).count());
      kv::write_author(out, change.stamp.author);
    }
    out.text(change.key);
    kv::write_key_metadata(out, change.version.metadata);
    out.varint(change.version.value_bytes);
    previous = &change;
  }
  return index;
}

WallInstant shifted(WallInstant time, std::int64_t step_us) {
  const std::int64_t time_us = time.time_since_epoch().count();
  require(step_us >= -time_us && step_us < time_us_max - time_us, "a time is out of range");
  return time + Duration(step_us);
}

}  // namespace

std::string sha256_of(std::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  ensure(SHA256(reinterpret_cast<const unsigned char*>(bytes.data()),
                bytes.size(),
                reinterpret_cast<unsigned char*>(digest.data())) != nullptr,
         "OpenSSL computes SHA-256");
  return digest;
}

std::string encode_segment(const SegmentHeader& header, const Batch& batch) {
  const std::string index = encode_index(batch);
  const std::string values = deflate_all(batch.values);
  std::string head;
  ByteWriter out(head);
  out.text(header.name);
  out.text(header.previous_hash);
  out.varint(header.cluster_id);
  out.varint(header.users_version);
  out.varint(header.oldest_number);
  out.text(header.reason);
  out.boolean(header.refutes_previous);
  out.varint(batch.values.size());
  out.varint(values.size());
  out.text(sha256_of(values));
  out.varint(index.size());
  out.text(deflate_all(index));
  std::string file = std::string(magic) + sha256_of(head);
  ByteWriter(file).text(head);
  return file + values;
}

Segment::Segment(std::string_view bytes, const ArchiveFile& file) : file_(file) {
  require(bytes.starts_with(magic_prefix), "it is not a segment");
  require(bytes.starts_with(magic), "its format is unknown to this version of graftd");
  hash_ = bytes.substr(magic.size(), SHA256_DIGEST_LENGTH);
  ByteReader rest(bytes.substr(magic.size() + hash_.size()));
  const std::string_view head = rest.text();
  require(rest.ok(), "it is truncated");
  require(sha256_of(head) == hash_, "it does not match its checksum");
  values_ = bytes.substr(bytes.size() - rest.remaining());

  ByteReader in(head);
  header_ = {.name = std::string(in.text()),
             .previous_hash = std::string(in.text()),
             .cluster_id = in.varint(),
             .users_version = in.varint(),
             .oldest_number = in.varint(),
             .reason = std::string(in.text()),
             .refutes_previous = in.boolean()};
  values_bytes_ = in.varint();
  const std::uint64_t compressed_values_bytes = in.varint();
  values_hash_ = in.text();
  index_bytes_ = in.varint();
  index_ = in.text();
  require(in.finished(), "its header cannot be decoded");
  require(values_.size() == compressed_values_bytes, "it is truncated or has been extended");
  require(header_.name == file.name(), "it was written under another name");
}

void Segment::for_each(const std::function<void(const Change&)>& visit) const {
  Inflater index(index_, index_bytes_);
  ByteReader in(index.read(0, index_bytes_));
  std::map<LeaseId, std::uint64_t> lease_ttls;
  for (std::uint64_t count = in.varint(); count > 0 && in.ok(); --count) {
    const LeaseId lease{in.varint()};
    lease_ttls[lease] = in.varint();
  }
  Change change{.version = {.revision = file_.from, .file = &file_}};
  Version& version = change.version;
  while (in.remaining() > 0) {
    if (in.boolean()) {
      version.revision = version.revision.next();
      change.stamp.time = shifted(change.stamp.time, in.signed_varint());
      const std::int64_t delay_us = std::max(in.signed_varint(), -time_us_max);
      change.not_before = delay_us == 0 ? WallInstant{} : shifted(change.stamp.time, -delay_us);
      change.stamp.author = kv::read_author(in);
    }
    change.key = in.text();
    version.metadata = kv::read_key_metadata(in);
    version.value_offset += std::exchange(version.value_bytes, in.varint());
    const auto lease = lease_ttls.find(version.metadata.lease);
    version.lease_ttl_s = lease == lease_ttls.end() ? 0 : lease->second;
    require(in.ok() && !change.key.empty() && file_.from < version.revision &&
                version.revision <= file_.to &&
                version.value_bytes <= values_bytes_ - version.value_offset,
            "a change cannot be decoded");
    visit(change);
  }
  require(in.ok() && version.revision == file_.to, "it lacks some of its revisions");
}

void Segment::verify_values() const {
  require(sha256_of(values_) == values_hash_, "its values do not match their checksum");
}

std::string_view Segment::value(const Version& version) {
  if (!inflated_values_) {
    verify_values();
    inflated_values_.emplace(values_, values_bytes_);
  }
  return inflated_values_->read(version.value_offset, version.value_bytes);
}

Segment::Inflater::Inflater(std::string_view compressed, std::uint64_t size)
    : stream_(new z_stream{},
              [](z_stream* stream) {
                inflateEnd(stream);
                delete stream;
              }),
      size_(size) {
  constexpr std::uint64_t ratio_max = 1032;  // zlib's limit.
  require(
      compressed.size() <= UINT_MAX && size <= UINT_MAX && size / ratio_max <= compressed.size(),
      "a compressed part has an impossible size");
  ensure(inflateInit(stream_.get()) == Z_OK, "zlib starts to decompress");
  output_ = std::make_unique_for_overwrite<char[]>(size);
  stream_->next_in = reinterpret_cast<Bytef*>(const_cast<char*>(compressed.data()));
  stream_->avail_in = static_cast<uInt>(compressed.size());
  stream_->next_out = reinterpret_cast<Bytef*>(output_.get());
}

std::string_view Segment::Inflater::read(std::uint64_t offset, std::uint64_t size) {
  require(size <= size_ && offset <= size_ - size, "a value is out of range");
  if (offset + size > stream_->total_out) {
    stream_->avail_out = static_cast<uInt>(offset + size - stream_->total_out);
    const int status = inflate(stream_.get(), Z_NO_FLUSH);
    require((status == Z_OK || status == Z_STREAM_END) && stream_->avail_out == 0,
            "it cannot be decompressed");
  }
  return {output_.get() + offset, size};
}

}  // namespace graftd::store::archive
