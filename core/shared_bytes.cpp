#include "core/shared_bytes.hpp"

#include "core/ensure.hpp"

#include <limits>
#include <new>

namespace graftd {

SharedBytes::Block* SharedBytes::allocate(std::string_view bytes) {
  if (bytes.empty()) {
    return nullptr;
  }
  ensure(bytes.size() <= std::numeric_limits<std::uint32_t>::max(),
         "a value is smaller than 4 GiB");
  char* memory = static_cast<char*>(::operator new(sizeof(Block) + bytes.size()));
  bytes.copy(memory + sizeof(Block), bytes.size());
  return new (memory) Block{.references{1},
                            .size = static_cast<std::uint32_t>(bytes.size()),
                            .hash = hash_content(bytes)};
}

void SharedBytes::release(Block* block) noexcept {
  if (block->references.fetch_sub(1, std::memory_order_acq_rel) == 1) {
    ::operator delete(block);
  }
}

}  // namespace graftd
