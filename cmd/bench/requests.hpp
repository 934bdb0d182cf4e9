#pragma once

#include "cmd/bench/options.hpp"
#include "core/random.hpp"
#include "net/http/message.hpp"

#include <string>
#include <string_view>

namespace graftd::bench {

// Numbers of keys, 0 <= number < keys, as the options choose them.
class KeyGenerator {
 public:
  explicit KeyGenerator(const Options& options);

  std::uint64_t next(Random& random);

 private:
  std::uint64_t zipf(Random& random) const;

  KeyDistribution distribution_;
  std::uint64_t key_count_;
  std::uint64_t sequence_ = 0;
  double integral_first_ = 0;
  double integral_last_ = 0;
};

// Makes the requests of a run, one after the other, as they go over the wire.
class RequestGenerator {
 public:
  // `local`: reads ask for what the node has.
  RequestGenerator(const Options& options, bool local);

  // Replaces `text` by a whole HTTP request to `host`; whether it reads. A session of its own has
  // `session` as name and `sequence` as number; an empty one means none.
  bool encode_next(std::string& text,
                   std::string_view host,
                   std::string_view session,
                   std::uint64_t sequence);

  // Of the last request. The value is what is to be written.
  const std::string& key() const { return key_; }

  std::uint64_t key_number() const { return key_number_; }

  const std::string& value() const { return value_; }

 private:
  void append_value(std::string& text, std::size_t bytes);

  Options options_;
  bool local_;
  std::string token_;
  Random random_;
  KeyGenerator keys_;
  std::string pool_;  // values are pieces of it
  std::uint64_t key_number_ = 0;
  std::string key_;
  std::string target_;
  std::string value_;
  std::string body_;
};

std::string key_name(std::uint64_t number);

// Deletes the key of that number.
http::Request make_delete_request(Api api, std::uint64_t key);

// What kind of error an answer is: "503 no_quorum", "504"; empty when it is none. A key that is not
// there is none.
std::string classify_error(Api api, unsigned status, const std::string& body, bool is_read);

}  // namespace graftd::bench
