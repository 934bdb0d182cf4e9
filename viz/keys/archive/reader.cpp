#include "viz/keys/archive/reader.hpp"

#include "core/kv/inspection.hpp"
#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "core/time/time_format.hpp"
#include "net/encoding/json_text.hpp"
#include "net/rest/inspection.hpp"
#include "net/rest/key_value_json.hpp"
#include "net/rest/route_request.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace graftd::viz::archive {
namespace {

using store::archive::Change;
using store::archive::Span;
using store::archive::Version;

constexpr std::uint64_t page_bytes_max = 64 << 20;

bool is_enabled(const http::Request& request, std::string_view name) {
  const std::optional<std::string> value = request.query_value(name);
  return value && rest::parse_boolean_param(*value).value_or(true);
}

std::vector<std::string> read_values(store::archive::Archive& archive,
                                     const std::vector<const Version*>& versions) {
  std::vector<std::string> values(versions.size());
  for_each_value(
      archive, versions, [&](std::size_t index, std::string_view value) { values[index] = value; });
  return values;
}

std::string position_json(const Span& span, Revision revision, std::uint64_t skip) {
  return net::to_json_text(
      {{"generation", span.back().generation}, {"revision", revision.value}, {"skip", skip}});
}

}  // namespace

boost::json::array spans_json(store::archive::Archive& archive) {
  boost::json::array spans;
  for (const Span& span : archive.spans()) {
    const bool has_base = !span.bases.empty();
    const WallInstant first_time = has_base ? span.first_time() : span.front().time;
    const Revision first_revision = has_base ? span.first_revision() : span.front().from;
    boost::json::object object{{"generation", span.back().generation},
                               {"from", format_rfc3339_us(first_time)},
                               {"to", format_rfc3339_us(span.back().time)},
                               {"first_revision", first_revision.value},
                               {"last_revision", span.back().to.value},
                               {"bases", span.bases.size()}};
    if (!spans.empty()) {
      object["gap_reason"] = archive.describe_gap_before(span);
    }
    spans.push_back(std::move(object));
  }
  return spans;
}

Reader::Reader(const std::string& path,
               When at,
               When since,
               store::archive::Archive::Progress progress)
    : archive_(path, std::move(progress)), at_(std::move(at)), since_(std::move(since)) {
  const std::vector<Span>& spans = archive_.spans();
  const Revision revision = since_.revision.value_or(Revision{});
  oldest_span_ = &*std::find_if(spans.begin(), spans.end() - 1, [&](const Span& span) {
    return span.back().to >= revision && span.back().time >= since_.time;
  });
  if (since_.revision && oldest_span_->has_state(revision)) {
    archive_.find(since_);  // It throws if the revision is ambiguous.
  }
}

const store::archive::Moment& Reader::moment() {
  if (!moment_) {
    moment_ = archive_.find(at_);
  }
  return *moment_;
}

const store::archive::State& Reader::state(const kv::KeyRange& range) {
  if (!state_range_ || range.from < state_range_->from ||
      (state_range_->to && (!range.to || *range.to > *state_range_->to))) {
    state_range_.reset();
    state_.clear();
    state_ = read_state(
        archive_,
        moment(),
        [&](std::string_view key) { return range.contains(key); },
        /*with_deleted=*/true);
    state_range_ = range;
  }
  return state_;
}

std::expected<Reader::Paging, http::Response> Reader::parse_paging(const http::Request& request) {
  constexpr std::uint64_t limit_max = 100'000;
  Paging paging;
  for (const auto& [name, field] : {std::pair("limit", &paging.limit),
                                    std::pair("skip", &paging.skip),
                                    std::pair("revision", &paging.revision.value)}) {
    const std::string text = request.query_value(name).value_or("");
    const auto number = parse_number<std::uint64_t>(text);
    if (!number && !text.empty()) {
      return std::unexpected(
          http::bad_request(fmt::format("{} must be a whole number, such as 42", name)));
    }
    *field = number.value_or(0);
  }
  paging.limit = std::clamp<std::uint64_t>(paging.limit, 1, limit_max);
  return paging;
}

http::Response Reader::answer(const http::Request& request) {
  constexpr std::string_view key_path = "/v1/kv/";
  const std::string path = request.method == "GET" ? request.path : "";
  if (path.starts_with(key_path)) {
    return get(http::percent_decode(path.substr(key_path.size())).value_or(""));
  }
  if (path == "/v1/kv") {
    return list(request);
  }
  if (path == "/v1/usage") {
    return usage(request);
  }
  if (path == "/v1/history") {
    return history(request);
  }
  return http::bad_request("an archive has only keys and their history");
}

http::Response Reader::get(const std::string& key) {
  const store::archive::State& keys = state(kv::single_key_range(key));
  const auto found = keys.find(key);
  if (found == keys.end() || found->second.version.is_delete()) {
    return http::json_error(404, "not_found", "key not found");
  }
  const Version& version = found->second.version;
  return {.headers = {{"X-Graftd-Revision", std::to_string(version.revision.value)}},
          .body = std::string(archive_.value(version))};
}

http::Response Reader::list(const http::Request& request) {
  const kv::KeyRange range = kv::prefix_range(request.query_value("prefix").value_or(""));
  const bool keys_only = is_enabled(request, "keys");
  const store::archive::State& keys = state(range);
  std::vector<kv::KeyValue> page;
  std::vector<const Version*> versions;
  auto next = keys.lower_bound(
      std::max(range.from, request.query_value("after").value_or(request.body) + '\0'));
  const auto has_more = [&] { return next != keys.end() && range.contains(next->first); };
  for (std::uint64_t bytes = 0; has_more() && bytes < page_bytes_max; ++next) {
    if (const Version& version = next->second.version; !version.is_delete()) {
      page.push_back({next->first, {{}, version.revision, version.metadata}});
      versions.push_back(keys_only ? nullptr : &version);
      bytes += sizeof(Change) + next->first.size() + (keys_only ? 0 : version.value_bytes);
    }
  }
  for_each_value(archive_, versions, [&](std::size_t index, std::string_view value) {
    page[index].versioned.value = value;
  });
  std::string body = "{\"keys\":[";
  append_list(body, page, [&](const auto& item) { rest::append_key_value(body, item, keys_only); });
  return http::json_response(200, body + fmt::format("],\"more\":{}}}", has_more()));
}

http::Response Reader::usage(const http::Request& request) {
  const auto paging = parse_paging(request);
  if (!paging) {
    return paging.error();
  }
  const std::string prefix = request.query_value("prefix").value_or("");
  const bool is_paged = request.query_value("skip").has_value();
  kv::UsageTotals totals(prefix,
                         {.limit = paging->limit,
                          .groups_names = !is_paged,
                          .skipped = is_paged ? std::optional(paging->skip) : std::nullopt});
  const store::archive::State& keys = state(kv::prefix_range(prefix));
  for (auto key = keys.lower_bound(prefix);
       key != keys.end() && key->first.starts_with(prefix) && !totals.has_enough();
       ++key) {
    kv::PrefixUsage& segment = totals.segment_of(key->first);
    segment.history_bytes += key->second.history_bytes;
    if (const Version& version = key->second.version; !version.is_delete()) {
      ++segment.keys;
      segment.live_bytes += kv::Quota::key_cost(key->first.size(), version.value_bytes, {}).encoded;
    }
  }
  totals.finish();
  return http::json_response(200, rest::usage_json(totals.result()));
}

Reader::Page Reader::find_changes(const http::Request& request, const Paging& paging) {
  const std::optional<std::string> key = request.query_value("key");
  const kv::KeyRange range = key ? kv::single_key_range(*key)
                                 : kv::prefix_range(request.query_value("prefix").value_or(""));
  const bool only_deletes = is_enabled(request, "deletes");
  const bool has_values = !is_enabled(request, "keys");
  const std::span<const Span> spans = archive_.spans();
  Page page{.span = at_.is_latest() ? &spans.back() : moment().span};
  Revision newest = at_.is_latest() ? page.span->back().to : moment().revision;
  if (const std::optional<std::string> generation = request.query_value("generation")) {
    newest = paging.revision;
    const auto found = std::ranges::find_if(spans, [&](const Span& span) {
      return span.back().generation == *generation && span.back().to >= newest;
    });
    if (found == spans.end()) {
      return {};  // It has expired.
    }
    page.span = &*found;
  }
  std::uint64_t skip = paging.skip;
  std::uint64_t seen = 0;  // The changes of `newest` so far.
  std::uint64_t bytes = 0;
  const auto add = [&](const Change& change) {
    if (change.version.revision != newest) {
      newest = change.version.revision;
      seen = 0;
      skip = 0;
    }
    if (page.changes.size() == paging.limit || bytes >= page_bytes_max) {
      page.next = position_json(*page.span, newest, seen);
      return false;
    }
    if (seen >= skip && (change.version.is_delete() || !only_deletes) &&
        is_in_period(change, *page.span)) {
      page.changes.push_back(change);
      page.skips.push_back(seen);
      bytes += change.key.size() + (has_values ? change.version.value_bytes : 0);
    }
    ++seen;
    return true;
  };
  while (page.span >= oldest_span_) {
    const When since = page.span == oldest_span_ ? since_ : When{.time = since_.time};
    archive_.for_each_change(*page.span, range, newest, since, add);
    if (page.next.empty()) {
      note_beginning(page);
    }
    if (!page.next.empty() || page.span == oldest_span_) {
      break;
    }
    if (!page.changes.empty()) {
      page.next = position_json(*(page.span - 1), (page.span - 1)->back().to, 0);
      break;
    }
    --page.span;
    newest = page.span->back().to;
    seen = 0;
    skip = 0;
  }
  return page;
}

// A change without a time is from a base, and so was made before its span began.
bool Reader::is_in_period(const Change& change, const Span& span) const {
  if (since_.revision) {
    return &span != oldest_span_ || change.version.revision >= *since_.revision;
  }
  return change.stamp.is_known() ? change.stamp.time >= since_.time
                                 : since_.time < span.front().time || archive_.is_backup();
}

void Reader::note_beginning(Page& page) {
  const Span& span = *page.span;
  if (&span == oldest_span_ && (since_.revision ? *since_.revision > span.changes_after()
                                                : since_.time >= span.front().time)) {
    return;
  }
  if (&span != archive_.spans().data()) {
    page.notes.push_back(fmt::format(
        "changes may be missing from {} to {}, and earlier ones may be listed again, because {}",
        format_rfc3339_us((&span - 1)->back().time),
        format_rfc3339_us(span.front().time),
        archive_.describe_gap_before(span)));
  } else if (!since_.is_latest() && span.changes_after() > Revision{1}) {
    page.notes.push_back(
        fmt::format("{} begins only at revision {}", archive_.path(), span.changes_after().value));
  }
}

std::vector<std::optional<Version>> Reader::find_previous(const Page& page) {
  std::map<std::string_view, std::optional<Version>> latest;
  for (const Change& change : page.changes) {
    latest[change.key];
  }
  Revision before;  // Only the version from before the span can be older than the span.
  for (const Change& change : page.changes) {
    if (page.span->has_state(change.version.revision.prev())) {
      before = change.version.revision.prev();
    }
  }
  store::archive::State older;
  if (before != Revision{}) {
    older = read_state(archive_, moment_in(*page.span, before), [&](std::string_view key) {
      return latest.contains(key);
    });
  }
  std::vector<std::optional<Version>> previous(page.changes.size());
  for (std::size_t i = page.changes.size(); i-- > 0;) {
    const Change& change = page.changes[i];
    std::optional<Version>& version = latest[change.key];
    if (const auto found = older.find(change.key);
        !version && found != older.end() && change.version.revision > before) {
      version = found->second.version;
    }
    previous[i] = version && !version->is_delete() ? version : std::nullopt;
    version = change.version;
  }
  return previous;
}

http::Response Reader::history(const http::Request& request) {
  const auto paging = parse_paging(request);
  if (!paging) {
    return paging.error();
  }
  Page page = find_changes(request, *paging);
  const bool keys_only = is_enabled(request, "keys");
  std::size_t count = page.changes.size();
  const auto previous = request.query_value("previous")
                            ? find_previous(page)
                            : std::vector<std::optional<Version>>(count);
  for (std::uint64_t i = 0, bytes = 0; i < count; ++i) {
    if (bytes >= page_bytes_max) {
      page.next = position_json(*page.span, page.changes[i].version.revision, page.skips[i]);
      count = i;
    }
    bytes += previous[i] ? previous[i]->value_bytes : 0;
  }
  std::vector<const Version*> versions(2 * count);  // Each value is followed by the previous one.
  for (std::size_t i = 0; i < count; ++i) {
    const Version& version = page.changes[i].version;
    versions[2 * i] = keys_only || version.is_delete() ? nullptr : &version;
    versions[2 * i + 1] = previous[i] ? &*previous[i] : nullptr;
  }
  const std::vector<std::string> values = read_values(archive_, versions);
  std::string body = "{\"changes\":[";
  for (std::size_t i = 0; i < count; ++i) {
    const auto& [key, version, stamp, not_before] = page.changes[i];
    body += i == 0 ? "{" : ",{";
    rest::append_change_fields(body,
                               {.key = key,
                                .revision = version.revision,
                                .metadata = version.metadata,
                                .deleted = version.is_delete(),
                                .stamp = stamp},
                               version.value_bytes,
                               /*with_author=*/true);
    if (versions[2 * i] != nullptr) {
      body += ',';
      rest::append_bytes_field(body, "value", values[2 * i]);
    }
    if (previous[i]) {
      body += ',';
      rest::append_bytes_field(body, "previous", values[2 * i + 1]);
    }
    if (not_before != WallInstant{}) {
      append_field(body, "not_before", format_rfc3339_us(not_before));
    }
    if (!archive_.is_backup()) {
      append_field(body, "generation", page.span->back().generation);
    }
    body += '}';
  }
  body += page.next.empty() ? "]" : "],\"next\":" + page.next;
  return http::json_response(
      200, body + ",\"notes\":" + net::to_json_text(boost::json::value_from(page.notes)) + "}");
}

}  // namespace graftd::viz::archive
