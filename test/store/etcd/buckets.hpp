#pragma once

#include "store/etcd/bolt_writer.hpp"
#include "store/etcd/snapshot_file.hpp"

#include <map>
#include <string>
#include <string_view>

// Converts between a bbolt file and its content, for tests that build or edit a snapshot.

namespace graftd::store::etcd {

using Checksum = SnapshotFile::Checksum;
using Buckets = std::map<std::string, std::map<std::string, std::string>>;

// Returns a bbolt file without a checksum.
inline std::string write_buckets(const Buckets& buckets) {
  BoltWriter::Layout layout;
  std::string file;
  for (int pass = 0; pass < 2; ++pass) {
    BoltWriter writer(layout);
    for (const auto& [name, pairs] : buckets) {
      for (const auto& [key, value] : pairs) {
        writer.add(key, value);
      }
      writer.end_bucket(name);
    }
    layout = writer.finish();
    file = writer.take_output();
  }
  return file;
}

inline Buckets read_buckets(std::string_view bytes) {
  const BoltFile file(bytes);
  Buckets buckets;
  file.for_each_bucket([&](std::string_view name) {
    auto& pairs = buckets[std::string(name)];
    file.for_each(name,
                  [&](std::string_view key, std::string_view value) { pairs.emplace(key, value); });
  });
  return buckets;
}

}  // namespace graftd::store::etcd
