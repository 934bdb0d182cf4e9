#include "net/http/response_parser.hpp"

#include "core/text/ascii.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/version.hpp>

#include <algorithm>
#include <utility>

namespace graftd::http {

// Builds a Response from the callbacks of Beast's parser.
class ResponseParser::BeastParser : public boost::beast::http::basic_parser<false> {
 public:
  explicit BeastParser(const Options& options) : options_(options) {
    header_limit(static_cast<std::uint32_t>(options.max_header_bytes));
    if (options.max_body_bytes) {
      body_limit(*options.max_body_bytes);
    } else {
      body_limit(boost::none);
    }
    eager(true);
    skip(options.skip_body);
  }

  Response& response() { return response_; }

 private:
  using Text = boost::beast::string_view;
  using ErrorCode = boost::system::error_code;

  void on_request_impl(boost::beast::http::verb, Text, Text, int, ErrorCode&) override {}

  void on_response_impl(int status, Text, int, ErrorCode&) override {
    response_.status = static_cast<unsigned>(status);
  }

  void on_field_impl(boost::beast::http::field, Text name, Text value, ErrorCode&) override {
    response_.headers.emplace_back(to_lower(std::string(name)), std::string(value));
  }

#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(boost::beast::http::field, Text, Text, ErrorCode&) override {}
#endif

  void on_header_impl(ErrorCode&) override {}

  void on_body_init_impl(const boost::optional<std::uint64_t>& length, ErrorCode&) override {
    // The length comes from the server, so it is trusted only within a limit.
    if (length && options_.max_body_bytes && !options_.on_body) {
      response_.body.reserve(std::min(*length, *options_.max_body_bytes));
    }
  }

  std::size_t on_body_impl(Text chunk, ErrorCode&) override {
    if (options_.on_body) {
      options_.on_body({chunk.data(), chunk.size()});
    } else {
      response_.body.append(chunk.data(), chunk.size());
    }
    return chunk.size();
  }

  void on_chunk_header_impl(std::uint64_t, Text, ErrorCode&) override {}

  std::size_t on_chunk_body_impl(std::uint64_t, Text chunk, ErrorCode& error) override {
    return on_body_impl(chunk, error);
  }

  void on_finish_impl(ErrorCode&) override {}

  const Options& options_;
  Response response_;
};

ResponseParser::ResponseParser(Options options)
    : options_(std::move(options)), parser_(std::make_unique<BeastParser>(options_)) {}

ResponseParser::~ResponseParser() = default;

std::expected<void, boost::system::error_code> ResponseParser::parse(std::string_view bytes) {
  unparsed_ += bytes;
  boost::system::error_code error;
  while (!error && !unparsed_.empty() && !parser_->is_done()) {
    unparsed_.erase(0, parser_->put(boost::asio::buffer(unparsed_), error));
  }
  if (error && error != boost::beast::http::error::need_more) {
    return std::unexpected(error);
  }
  return {};
}

bool ResponseParser::feed_eof() {
  saw_eof_ = true;
  boost::system::error_code error;
  if (parser_->got_some()) {
    parser_->put_eof(error);
  }
  return !error && parser_->is_done();
}

std::expected<void, boost::system::error_code> ResponseParser::parse_next_response() {
  parser_ = std::make_unique<BeastParser>(options_);
  return parse({});
}

bool ResponseParser::is_header_done() const { return parser_->is_header_done(); }

bool ResponseParser::is_done() const { return parser_->is_done(); }

bool ResponseParser::can_reuse_connection() const {
  return parser_->keep_alive() && unparsed_.empty() && !saw_eof_;
}

Response& ResponseParser::response() { return parser_->response(); }

}  // namespace graftd::http
