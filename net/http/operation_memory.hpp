#pragma once

#include <array>
#include <cstddef>
#include <new>

namespace graftd::http {

// Inline storage for one asynchronous Asio operation at a time, which avoids a heap allocation per
// operation. Asio's own cache holds only two blocks per thread, too few for many connections. Falls
// back to the heap if the storage is in use or too small. This object must outlive the operation,
// so the completion handler should own the object that contains it.
class OperationMemory {
 public:
  // A standard allocator that allocates from an OperationMemory.
  template <class T>
  class Allocator {
   public:
    using value_type = T;

    // Creates an allocator that uses `memory`, which must outlive the allocator and its copies.
    explicit Allocator(OperationMemory& memory) : memory_(&memory) {}

    // Converts from an allocator for another type. Both then use the same OperationMemory.
    template <class U>
    Allocator(const Allocator<U>& other) : memory_(other.memory_) {}

    // Returns uninitialized storage for `count` objects: the inline block of the OperationMemory if
    // that is free and large enough, otherwise heap memory.
    T* allocate(std::size_t count) { return static_cast<T*>(memory_->allocate(count * sizeof(T))); }

    // Releases `block`, a result of allocate(): marks the inline block as free, or frees heap
    // memory.
    void deallocate(T* block, std::size_t /*count*/) { memory_->deallocate(block); }

    bool operator==(const Allocator& other) const = default;

   private:
    template <class U>
    friend class Allocator;

    OperationMemory* memory_;
  };

  OperationMemory() = default;
  OperationMemory(const OperationMemory&) = delete;
  OperationMemory& operator=(const OperationMemory&) = delete;

  // Returns an allocator for this storage, for use with boost::asio::bind_allocator().
  Allocator<std::byte> allocator() { return Allocator<std::byte>(*this); }

 private:
  void* allocate(std::size_t size) {
    if (in_use_ || size > block_.size()) {
      return ::operator new(size);
    }
    in_use_ = true;
    return block_.data();
  }

  void deallocate(void* block) {
    if (block == block_.data()) {
      in_use_ = false;
    } else {
      ::operator delete(block);
    }
  }

  alignas(std::max_align_t) std::array<std::byte, 192> block_;
  bool in_use_ = false;
};

}  // namespace graftd::http
