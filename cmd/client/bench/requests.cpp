#include "cmd/client/bench/requests.hpp"

#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "net/encoding/base64.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace graftd::bench {
namespace {

// The Zipf exponent that YCSB uses (Cooper et al. 2010).
constexpr double zipf_exponent = 0.99;

// Returns the integral of t^-zipf_exponent from 1 to x.
double zipf_integral(double x) {
  return (std::pow(x, 1 - zipf_exponent) - 1) / (1 - zipf_exponent);
}

double zipf_integral_inverse(double area) {
  return std::pow(std::max(0.0, 1 + area * (1 - zipf_exponent)), 1 / (1 - zipf_exponent));
}

double zipf_weight(double x) { return std::pow(x, -zipf_exponent); }

// Returns a uniformly distributed number in [0, 1).
double random_fraction(Random& random) {
  constexpr int mantissa_bits = 53;
  return std::ldexp(static_cast<double>(random.next() >> (64 - mantissa_bits)), -mantissa_bits);
}

constexpr std::size_t pool_bytes = 1 << 16;

std::string random_text(Random& random, std::size_t bytes) {
  constexpr std::string_view letters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
  std::string text(bytes, ' ');
  for (char& c : text) {
    c = letters[random.next() % letters.size()];
  }
  return text;
}

void start_request(std::string& text,
                   std::string_view method,
                   std::string_view target,
                   std::string_view host) {
  text = method;
  text += ' ';
  text += target;
  text += " HTTP/1.1\r\nHost: ";
  text += host;
  text += "\r\n";
}

void append_body(std::string& text, std::string_view body) {
  text += "Content-Length: ";
  text += std::to_string(body.size());
  text += "\r\n\r\n";
  text += body;
}

}  // namespace

KeyGenerator::KeyGenerator(const Options& options)
    : distribution_(options.distribution),
      key_count_(options.keys),
      integral_first_(zipf_integral(1.5) - 1),
      integral_last_(zipf_integral(static_cast<double>(options.keys) + 0.5)) {}

std::uint64_t KeyGenerator::next(Random& random) {
  switch (distribution_) {
    case KeyDistribution::uniform:
      return random.below(key_count_);
    case KeyDistribution::sequential:
      return sequence_++ % key_count_;
    case KeyDistribution::zipf:
      return zipf(random);
  }
  return 0;
}

// Samples by rejection-inversion (Hörmann and Derflinger 1996), which needs no table and so works
// for any number of keys.
std::uint64_t KeyGenerator::zipf(Random& random) const {
  while (true) {
    const double area =
        integral_last_ + random_fraction(random) * (integral_first_ - integral_last_);
    const double x = zipf_integral_inverse(area);
    const double k = std::clamp(std::floor(x + 0.5), 1.0, static_cast<double>(key_count_));
    if (area >= zipf_integral(k + 0.5) - zipf_weight(k)) {
      return static_cast<std::uint64_t>(k) - 1;
    }
  }
}

RequestGenerator::RequestGenerator(const Options& options, bool local)
    : options_(options),
      local_(local),
      token_(cli::process_credentials().token),
      random_(options.seed),
      keys_(options),
      pool_(random_text(random_, pool_bytes)) {}

void RequestGenerator::append_value(std::string& text, std::size_t bytes) {
  while (bytes > 0) {
    const std::size_t begin = random_.below(pool_bytes);
    const std::size_t chunk_bytes = std::min(bytes, pool_bytes - begin);
    text.append(pool_, begin, chunk_bytes);
    bytes -= chunk_bytes;
  }
}

bool RequestGenerator::encode_next(std::string& text,
                                   std::string_view host,
                                   std::string_view session,
                                   std::uint64_t sequence) {
  const bool is_read = random_.below(100) < options_.reads_percent;
  key_number_ = keys_.next(random_);
  key_ = key_name(options_, key_number_);
  value_.clear();
  if (!is_read) {
    append_value(value_, options_.value_bytes);
  }
  if (options_.api == Api::etcd) {
    body_ = "{\"key\":\"" + net::encode_base64(key_) + "\"";
    if (is_read) {
      body_ += local_ ? ",\"serializable\":true}" : "}";
    } else {
      body_ += ",\"value\":\"" + net::encode_base64(value_) + "\"}";
    }
    start_request(text, "POST", is_read ? "/v3/kv/range" : "/v3/kv/put", host);
    append_body(text, body_);
    return is_read;
  }
  target_ = "/v1/kv/";
  target_ += key_;
  target_ += is_read && local_ ? "?level=local" : "";
  start_request(text, is_read ? "GET" : "PUT", target_, host);
  if (!token_.empty()) {
    text.append("Authorization: Bearer ").append(token_).append("\r\n");
  }
  if (is_read) {
    text += "\r\n";
    return true;
  }
  if (!session.empty()) {
    text += "Idempotency-Key: ";
    text += session;
    text += ':';
    text += std::to_string(sequence);
    text += "\r\n";
  }
  append_body(text, value_);
  return false;
}

std::string key_name(const Options& options, std::uint64_t number) {
  return fmt::format("{}{}", options.key_prefix, number);
}

http::Request make_delete_request(const Options& options, std::uint64_t number) {
  const std::string key = key_name(options, number);
  const bool is_etcd = options.api == Api::etcd;
  http::Request request;
  request.method = is_etcd ? "POST" : "DELETE";
  request.target = is_etcd ? "/v3/kv/deleterange" : "/v1/kv/" + key;
  request.body = is_etcd ? "{\"key\":\"" + net::encode_base64(key) + "\"}" : "";
  return request;
}

std::expected<void, std::string> validate_response(Api api,
                                                   unsigned status,
                                                   const std::string& body,
                                                   bool is_read) {
  constexpr unsigned ok = 200;
  constexpr unsigned not_found = 404;
  if (status == ok || (api == Api::graftd && is_read && status == not_found)) {
    return {};
  }
  std::string name = std::to_string(status);
  boost::system::error_code ec;
  const boost::json::value parsed = boost::json::parse(body, ec);
  if (!ec && parsed.is_object()) {
    const std::string code = api == Api::graftd && parsed.as_object().contains("error")
                                 ? cli::field_text(parsed.at("error"), "code")
                                 : cli::field_text(parsed, "error");
    name += code == "-" ? "" : " " + code;
  }
  return std::unexpected(name);
}

}  // namespace graftd::bench
