#pragma once

namespace graftd::store {

// Owns a POSIX file descriptor and closes it on destruction. A negative value means no descriptor.
class FileDescriptor {
 public:
  // Takes ownership of the given open file descriptor. The default, -1, creates an empty object.
  explicit FileDescriptor(int get = -1) : descriptor_(get) {}

  // Closes the descriptor, if there is one.
  ~FileDescriptor();
  FileDescriptor(FileDescriptor&& other) noexcept;
  // Swaps the descriptors, so the one held before is closed when `other` is destroyed.
  FileDescriptor& operator=(FileDescriptor&& other) noexcept;

  // Returns true if this object holds a descriptor.
  explicit operator bool() const { return descriptor_ >= 0; }

  // Returns the descriptor without giving up ownership, or a negative value if there is none.
  int get() const { return descriptor_; }

 private:
  int descriptor_;
};

}  // namespace graftd::store
