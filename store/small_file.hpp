#pragma once

#include "core/base/bytes.hpp"
#include "core/hash/digest.hpp"
#include "store/data_directory.hpp"

#include <string_view>

// Distinguishes a damaged small file from an intact one that another version has written.

namespace graftd::store {

// Returns true if the last 8 bytes are the digest of the others.
inline bool ends_with_checksum(std::string_view bytes) {
  if (bytes.size() <= 8) {
    return false;
  }
  const std::string_view body = bytes.substr(0, bytes.size() - 8);
  return ByteReader(bytes.substr(body.size())).fixed64() == digest_of(body).value;
}

[[noreturn]] inline void throw_unknown_format(const DataDirectory& directory,
                                              std::string_view name) {
  throw StoreError(directory.path_of(name) +
                   " has an unknown format; use the graftd version that wrote it");
}

}  // namespace graftd::store
