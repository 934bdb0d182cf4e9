#pragma once

#include "cmd/modelcheck/history.hpp"
#include "core/random.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace graftd::modelcheck {

// Generates one client's random requests. They write twelve keys under the prefix: a0 to a3, b0 to
// b3 and c0 to c3. Reads and watches may cover the whole prefix.
class RequestGenerator {
 public:
  // `client` must be unique within a run, because it makes the values unique.
  RequestGenerator(std::string prefix, std::size_t client, std::uint64_t seed);

  // Returns a Range, Put, DeleteRange or Txn. Revisions in it are near `revision`, and some of its
  // puts use `lease`.
  pb::RequestOp next(Rev revision, std::int64_t lease);

  // Returns a watch without a start revision.
  pb::WatchCreateRequest watch();

  // Remembers the keys of a response, so that later compares have a chance to succeed.
  void observe(const pb::ResponseOp& response);

  // Returns a put of a new value. `name` does not include the prefix.
  pb::RequestOp put(const std::string& name, std::int64_t lease = 0);

  // Returns a transaction that puts all twelve keys.
  pb::RequestOp put_all();

  bool chance(std::uint64_t percent) { return random_.below(100) < percent; }

  // Returns a number from `min` to `max`, both included.
  std::int64_t between(std::int64_t min, std::int64_t max);

 private:
  using Operations = google::protobuf::RepeatedPtrField<pb::RequestOp>;

  std::vector<std::string> shuffled_names();
  std::string random_name();
  Rev recent_revision();

  template <class Request>
  void choose_keys(Request& request);

  pb::RequestOp range(bool is_in_transaction);
  pb::RequestOp remove(const std::string& name);
  pb::Compare compare();
  pb::RequestOp transaction(std::vector<std::string> names, int depth);
  void add_operations(Operations& operations, std::vector<std::string> names, int depth);

  std::string prefix_;
  std::size_t client_;
  Random random_;
  std::uint64_t values_ = 0;
  Rev revision_ = 0;
  std::int64_t lease_ = 0;
  std::map<std::string, pb::KeyValue> seen_;
};

}  // namespace graftd::modelcheck
