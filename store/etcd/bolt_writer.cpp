#include "store/etcd/bolt_writer.hpp"

#include "store/etcd/bolt_format.hpp"

#include <utility>

namespace graftd::store::etcd {

namespace {

// A node fills whole pages, so a larger one wastes less. etcd counts the file against its quota.
constexpr std::size_t node_bytes_target = 8 * BoltWriter::page_bytes;

template <class Integer, class Value>
void store_integer(std::string& out, Value value) {
  const auto integer = static_cast<Integer>(value);
  out.append(reinterpret_cast<const char*>(&integer), sizeof integer);
}

}  // namespace

BoltWriter::BoltWriter(const Layout& layout) {
  constexpr std::uint64_t freelist_page = 2;
  constexpr std::uint64_t zero = 0;
  for (std::uint64_t txid = 0; txid < 2; ++txid) {
    std::string meta;
    for (const std::uint64_t field :
         {std::uint64_t{bolt::magic}, std::uint64_t{bolt::format_version}, page_bytes, zero}) {
      store_integer<std::uint32_t>(meta, field);
    }
    for (const std::uint64_t field : {layout.root, zero, freelist_page, layout.page_count, txid}) {
      store_integer<std::uint64_t>(meta, field);
    }
    store_integer<std::uint64_t>(meta, bolt::meta_checksum(meta));
    write_page(bolt::meta_flag, 0, meta);
  }
  write_page(bolt::freelist_flag, 0, "");
}

void BoltWriter::add(std::string key, std::string value) {
  add(0, {std::move(key), std::move(value)});
}

// etcd panics when it deletes below a branch with one child. A full node therefore hands its last
// element to the next one, so that both have at least two.
void BoltWriter::add(std::size_t level, Element element) {
  if (level == levels_.size()) {
    levels_.emplace_back();
  }
  if (levels_[level].bytes >= node_bytes_target && levels_[level].elements.size() > 2) {
    Element last = std::move(levels_[level].elements.back());
    levels_[level].elements.pop_back();
    add(level + 1, write_node(level));
    add(level, std::move(last));
  }
  levels_[level].bytes += bolt::element_bytes + element.key.size() + element.value.size();
  levels_[level].elements.push_back(std::move(element));
}

BoltWriter::Element BoltWriter::write_node(std::size_t level) {
  const Node node = std::exchange(levels_[level], {});
  std::string body;
  body.reserve(node.bytes);
  std::size_t data_offset = node.elements.size() * bolt::element_bytes;
  for (const Element& element : node.elements) {
    const std::size_t distance = data_offset - body.size();
    if (level == 0) {
      store_integer<std::uint32_t>(body, element.flags);
      store_integer<std::uint32_t>(body, distance);
      store_integer<std::uint32_t>(body, element.key.size());
      store_integer<std::uint32_t>(body, element.value.size());
    } else {
      store_integer<std::uint32_t>(body, distance);
      store_integer<std::uint32_t>(body, element.key.size());
      store_integer<std::uint64_t>(body, element.child);
    }
    data_offset += element.key.size() + element.value.size();
  }
  for (const Element& element : node.elements) {
    body.append(element.key).append(element.value);
  }
  const auto flag = level == 0 ? bolt::leaf_flag : bolt::branch_flag;
  const std::uint64_t page = write_page(flag, node.elements.size(), body);
  return {.key = node.elements.empty() ? "" : node.elements.front().key, .child = page};
}

std::uint64_t BoltWriter::end_tree() {
  for (std::size_t level = 0; level + 1 < levels_.size(); ++level) {
    add(level + 1, write_node(level));
  }
  const std::uint64_t root = write_node(levels_.size() - 1).child;
  levels_.resize(1);
  return root;
}

void BoltWriter::end_bucket(const std::string& name) { buckets_[name] = end_tree(); }

BoltWriter::Layout BoltWriter::finish() {
  for (const auto& [name, root] : buckets_) {
    Element bucket{.key = name, .flags = bolt::bucket_flag};
    store_integer<std::uint64_t>(bucket.value, root);
    store_integer<std::uint64_t>(bucket.value, 0);  // The bucket's sequence number.
    add(0, std::move(bucket));
  }
  const std::uint64_t root = end_tree();
  return {root, page_count_};
}

std::uint64_t BoltWriter::write_page(std::uint16_t type, std::size_t count, std::string_view body) {
  const std::size_t pages = (bolt::header_bytes + body.size() + page_bytes - 1) / page_bytes;
  const std::size_t end = output_.size() + pages * page_bytes;
  store_integer<std::uint64_t>(output_, page_count_);
  store_integer<std::uint16_t>(output_, type);
  store_integer<std::uint16_t>(output_, count);
  store_integer<std::uint32_t>(output_, pages - 1);
  output_.append(body).resize(end);
  const std::uint64_t first_page = page_count_;
  page_count_ += pages;
  return first_page;
}

std::string BoltWriter::take_output() { return std::exchange(output_, {}); }

}  // namespace graftd::store::etcd
