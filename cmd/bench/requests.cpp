#include "cmd/bench/requests.hpp"

#include "cmd/cli/credentials.hpp"
#include "cmd/cli/output.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cmath>

namespace graftd {
namespace {

// The exponent of YCSB (Cooper et al. 2010).
constexpr double skew = 0.99;

// The integral of x^-skew from 1 to x, and its inverse.
double integral(double x) { return (std::pow(x, 1 - skew) - 1) / (1 - skew); }

double integral_inverse(double area) {
  return std::pow(std::max(0.0, 1 + area * (1 - skew)), 1 / (1 - skew));
}

double weight(double x) { return std::pow(x, -skew); }

// 0 <= result < 1.
double fraction(Random& random) {
  constexpr int mantissa_bits = 53;
  return std::ldexp(static_cast<double>(random.next() >> (64 - mantissa_bits)), -mantissa_bits);
}

constexpr std::size_t pool_bytes = 1 << 16;

std::string random_text(Random& random, std::size_t bytes) {
  constexpr std::string_view letters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
  std::string text(bytes, ' ');
  for (char& each : text) {
    each = letters[random.next() % letters.size()];
  }
  return text;
}

void write_head(std::string& text,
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

BenchKeys::BenchKeys(const BenchOptions& options)
    : choice_(options.choice),
      keys_(options.keys),
      integral_first_(integral(1.5) - 1),
      integral_last_(integral(static_cast<double>(options.keys) + 0.5)) {}

std::uint64_t BenchKeys::next(Random& random) {
  switch (choice_) {
    case KeyChoice::uniform:
      return random.below(keys_);
    case KeyChoice::sequential:
      return sequence_++ % keys_;
    case KeyChoice::zipf:
      return zipf(random);
  }
  return 0;
}

// Rejection-inversion (Hörmann and Derflinger 1996): nothing to prepare, however many keys.
std::uint64_t BenchKeys::zipf(Random& random) const {
  while (true) {
    const double area = integral_last_ + fraction(random) * (integral_first_ - integral_last_);
    const double x = integral_inverse(area);
    const double k = std::clamp(std::floor(x + 0.5), 1.0, static_cast<double>(keys_));
    if (area >= integral(k + 0.5) - weight(k)) {
      return static_cast<std::uint64_t>(k) - 1;
    }
  }
}

BenchRequests::BenchRequests(const BenchOptions& options, bool local)
    : options_(options),
      local_(local),
      token_(own_credentials().token),
      random_(options.seed),
      keys_(options),
      pool_(random_text(random_, pool_bytes)) {}

void BenchRequests::append_value(std::string& text, std::size_t bytes) {
  while (bytes > 0) {
    const std::size_t begin = random_.below(pool_bytes);
    const std::size_t piece = std::min(bytes, pool_bytes - begin);
    text.append(pool_, begin, piece);
    bytes -= piece;
  }
}

bool BenchRequests::write_next(std::string& text,
                               std::string_view host,
                               std::string_view session,
                               std::uint64_t sequence) {
  const bool read = random_.below(100) < options_.reads_percent;
  key_number_ = keys_.next(random_);
  key_ = bench_key(key_number_);
  value_.clear();
  if (!read) {
    append_value(value_, options_.value_bytes);
  }
  if (options_.api == BenchApi::etcd) {
    body_ = "{\"key\":\"" + base64(key_) + "\"";
    body_ += read ? (local_ ? ",\"serializable\":true}" : "}")
                  : ",\"value\":\"" + base64(value_) + "\"}";
    write_head(text, "POST", read ? "/v3/kv/range" : "/v3/kv/put", host);
    append_body(text, body_);
    return read;
  }
  target_ = "/v1/kv/";
  target_ += key_;
  target_ += read && local_ ? "?level=local" : "";
  write_head(text, read ? "GET" : "PUT", target_, host);
  if (!token_.empty()) {
    text.append("Authorization: Bearer ").append(token_).append("\r\n");
  }
  if (read) {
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

std::string bench_key(std::uint64_t number) { return "bench-" + std::to_string(number); }

HttpRequest bench_removal(BenchApi api, std::uint64_t key) {
  HttpRequest request;
  request.method = api == BenchApi::etcd ? "POST" : "DELETE";
  request.target = api == BenchApi::etcd ? "/v3/kv/deleterange" : "/v1/kv/" + bench_key(key);
  request.body = api == BenchApi::etcd ? "{\"key\":\"" + base64(bench_key(key)) + "\"}" : "";
  return request;
}

std::string bench_error_class(BenchApi api, unsigned status, const std::string& body, bool read) {
  constexpr unsigned ok = 200;
  constexpr unsigned not_found = 404;
  if (status == ok || (api == BenchApi::graftd && read && status == not_found)) {
    return "";
  }
  std::string name = std::to_string(status);
  boost::system::error_code failure;
  const boost::json::value answer = boost::json::parse(body, failure);
  if (!failure && answer.is_object()) {
    const std::string code = api == BenchApi::graftd && answer.as_object().contains("error")
                                 ? cell(answer.at("error"), "code")
                                 : cell(answer, "error");
    name += code == "-" ? "" : " " + code;
  }
  return name;
}

}  // namespace graftd
