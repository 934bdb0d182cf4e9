#pragma once

#include "cmd/client/bench/options.hpp"
#include "core/base/random.hpp"
#include "net/http/message.hpp"

#include <expected>
#include <string>
#include <string_view>

namespace graftd::bench {

// Chooses the key of each benchmark request, as a number, following Options::distribution.
class KeyGenerator {
 public:
  // Creates a generator that chooses among `options.keys` keys according to `options.distribution`.
  explicit KeyGenerator(const Options& options);

  // Returns the next key number, in the range [0, Options::keys).
  std::uint64_t next(Random& random);

 private:
  std::uint64_t zipf(Random& random) const;

  KeyDistribution distribution_;
  std::uint64_t key_count_;
  std::uint64_t sequence_ = 0;  // The next position of the sequential distribution.
  // The bounds of the area under the Zipf density from which zipf() samples.
  double integral_first_ = 0;
  double integral_last_ = 0;
};

// Generates the benchmark's reads and writes as serialized HTTP/1.1 requests. The sequence of keys,
// values and request types is determined by the options, including their seed.
class RequestGenerator {
 public:
  // Creates a generator for the workload in `options`, which is copied. If `local` is true, reads
  // are served from the receiving node's own state and may be stale; otherwise they are
  // linearizable.
  RequestGenerator(const Options& options, bool local);

  // Replaces `text` with the next complete HTTP request, with `host` as its Host header. Returns
  // true for a read and false for a write. If `session` is not empty, a write to the graftd API
  // carries the header "Idempotency-Key: session:sequence".
  bool encode_next(std::string& text,
                   std::string_view host,
                   std::string_view session,
                   std::uint64_t sequence);

  // Returns the key of the most recently generated request.
  const std::string& key() const { return key_; }

  // Returns the number in the key of the most recently generated request.
  std::uint64_t key_number() const { return key_number_; }

  // Returns the value that the most recently generated request writes; empty for a read.
  const std::string& value() const { return value_; }

 private:
  void append_value(std::string& text, std::size_t bytes);

  Options options_;
  bool local_;
  std::string token_;
  Random random_;
  KeyGenerator keys_;
  std::string pool_;  // Random text from which values are sliced.
  std::uint64_t key_number_ = 0;
  std::string key_;
  std::string target_;
  std::string value_;
  std::string body_;
};

// Returns the name of the benchmark key with this number.
std::string key_name(const Options& options, std::uint64_t number);

// Returns the request that deletes the benchmark key with this number.
http::Request make_delete_request(const Options& options, std::uint64_t number);

// Succeeds if the response reports a success, which includes reading a key that does not exist.
// The error is the label under which the failure is counted: the HTTP status, followed by the error
// code from `body` if there is one, as in "503 no_quorum" or "504".
std::expected<void, std::string> validate_response(Api api,
                                                   unsigned status,
                                                   const std::string& body,
                                                   bool is_read);

}  // namespace graftd::bench
