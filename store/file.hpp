#pragma once

#include "core/random_access_file.hpp"
#include "store/data_directory.hpp"

#include <memory>
#include <string_view>

namespace graftd::store {

// An open file that one thread may also write. The methods throw StoreError. Only write() throws
// NoSpaceError, because a failed fsync must not be retried.
class File : public RandomAccessFile {
 public:
  virtual void write(std::uint64_t offset, std::string_view bytes) = 0;
  virtual void truncate(std::uint64_t size) = 0;
  // Makes the contents and the size durable.
  virtual void sync() = 0;
};

// Returns the File for `descriptor`. `path` is used only in messages.
std::shared_ptr<File> make_file(FileDescriptor descriptor, std::string path);

}  // namespace graftd::store
