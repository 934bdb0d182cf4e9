#include "core/shared_bytes.hpp"

#include "core/ensure.hpp"

#include <limits>
#include <memory>
#include <new>

namespace graftd {

SharedBytes::Block* SharedBytes::allocate(std::string_view bytes) {
  return bytes.empty() ? nullptr : allocate(bytes, hash_content(bytes));
}

SharedBytes::Block* SharedBytes::allocate(std::string_view bytes, Digest hash) {
  ensure(bytes.size() <= std::numeric_limits<std::uint32_t>::max(),
         "a value is smaller than 4 GiB");
  const auto size = static_cast<std::uint32_t>(bytes.size());
  if (size < separate_bytes_min) {
    char* memory = static_cast<char*>(::operator new(sizeof(Block) + size));
    bytes.copy(memory + sizeof(Block), size);
    return new (memory) Block{.references{1}, .size = size, .hash = hash};
  }
  auto copy = std::make_unique_for_overwrite<char[]>(size);
  bytes.copy(copy.get(), size);
  return new SeparateBlock{{.references{1}, .size = size, .hash = hash}, std::move(copy)};
}

void SharedBytes::release(Block* block) noexcept {
  if (block->references.fetch_sub(1, std::memory_order_acq_rel) != 1) {
    return;
  }
  if (block->size < separate_bytes_min) {
    ::operator delete(block);
  } else {
    delete static_cast<SeparateBlock*>(block);
  }
}

void SharedBytes::relocate() {
  if (block_ != nullptr && block_->size <= relocated_bytes_max &&
      block_->references.load(std::memory_order_relaxed) == 1) {
    release(std::exchange(block_, allocate(view(), block_->hash)));
  }
}

}  // namespace graftd
