#pragma once

#include "net/http/message.hpp"
#include "store/archive/state.hpp"

#include <boost/json/array.hpp>

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Answers reads of graftd's HTTP API (docs/reference/http-api.md) from an archive or a backup, so
// that `graftd client` and the web UI treat the past like a member.

namespace graftd::viz::archive {

// Returns an object for each span, with its "generation", "from", "to", "first_revision",
// "last_revision", the number of "bases", and for all but the first a "gap_reason". Both times are
// within the span. The first time and revision can be restored if the span has a base.
boost::json::array spans_json(store::archive::Archive& archive);

// Reads one archive at one moment. Not thread-safe.
class Reader {
 public:
  // The keys are those at `at`, and the history ends there. It begins at `since`, if that is set.
  // Throws store::archive::ArchiveError, as answer() does.
  Reader(const std::string& path,
         When at,
         When since = {},
         store::archive::Archive::Progress progress = {});

  // Serves these GET requests, and returns 400 for any other and for a malformed number:
  //
  //   /v1/kv/KEY
  //   /v1/kv       prefix, after, keys; a page ends after 64 MiB
  //   /v1/usage    prefix, limit, skip
  //   /v1/history  key or prefix, limit, keys, deletes, the fields of `next`, and `previous`
  //
  // A change also has its "generation", and "not_before" if the archiver received it late. With the
  // parameter `previous`, it has the value that it replaced as "previous", if the archive knows it.
  // The "notes" of a page of the history describe the gaps at its end.
  http::Response answer(const http::Request& request);

  store::archive::Archive& archive() { return archive_; }

  // Returns the moment of `at`, or throws if the archive does not have it.
  const store::archive::Moment& moment();

 private:
  // The numeric parameters of a request. One that is missing or empty has its lowest value.
  struct Paging {
    std::uint64_t limit = 1;
    std::uint64_t skip = 0;
    Revision revision{};
  };

  // The changes of one page, which come from one span.
  struct Page {
    const store::archive::Span* span = nullptr;
    std::vector<store::archive::Change> changes{};
    std::vector<std::uint64_t> skips{};  // For each change, those before it in its revision.
    std::vector<std::string> notes{};
    std::string next{};  // The JSON object with the position of the next page; may be empty.
  };

  static std::expected<Paging, http::Response> parse_paging(const http::Request& request);
  const store::archive::State& state(const kv::KeyRange& range);
  http::Response get(const std::string& key);
  http::Response list(const http::Request& request);
  http::Response usage(const http::Request& request);
  http::Response history(const http::Request& request);
  Page find_changes(const http::Request& request, const Paging& paging);
  bool is_in_period(const store::archive::Change& change, const store::archive::Span& span) const;
  void note_beginning(Page& page);
  std::vector<std::optional<store::archive::Version>> find_previous(const Page& page);

  store::archive::Archive archive_;
  When at_;
  When since_;
  const store::archive::Span* oldest_span_;  // The one in which the history begins.
  std::optional<store::archive::Moment> moment_;
  std::optional<kv::KeyRange> state_range_;  // The keys of state_, which serves further requests.
  store::archive::State state_;
};

}  // namespace graftd::viz::archive
