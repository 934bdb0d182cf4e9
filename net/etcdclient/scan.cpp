#include "net/etcdclient/scan.hpp"

#include <algorithm>

namespace graftd::etcdclient {

void scan(const RangeCall& read,
          const kv::KeyRange& range,
          Revision& revision,
          const std::function<bool(std::string_view key)>& selects,
          const std::function<bool(const pb::KeyValue&)>& visit) {
  constexpr int names_per_page = 10'000;
  constexpr int values_per_page = 32;
  const std::string zero(1, '\0');
  pb::RangeRequest names;
  names.set_key(std::max(range.from, zero));
  names.set_range_end(range.to.value_or(zero));
  names.set_keys_only(true);
  names.set_limit(names_per_page);
  for (bool has_more = true; has_more;) {
    names.set_revision(static_cast<std::int64_t>(revision.value));
    const auto page = read(names);
    if (revision == Revision{}) {
      revision = {static_cast<std::uint64_t>(page.header().revision())};
    }
    for (int begin = 0; begin < page.kvs_size();) {
      int end = begin;
      while (end < std::min(page.kvs_size(), begin + values_per_page) &&
             selects(page.kvs(end).key())) {
        ++end;
      }
      if (begin < end) {
        pb::RangeRequest values;
        values.set_key(page.kvs(begin).key());
        values.set_range_end(page.kvs(end - 1).key() + zero);
        values.set_revision(static_cast<std::int64_t>(revision.value));
        const auto response = read(values);
        if (!std::ranges::all_of(response.kvs(), visit)) {
          return;
        }
      }
      begin = std::max(end, begin + 1);
    }
    has_more = page.more() && page.kvs_size() > 0;
    names.set_key(has_more ? page.kvs().rbegin()->key() + zero : "");
  }
}

}  // namespace graftd::etcdclient
