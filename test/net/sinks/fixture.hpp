#pragma once

#include "core/event/event.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

// Shared fixtures for the tests of the event sinks.

namespace graftd::stream_test {

// The pseudo status that makes FakeVizor close the connection instead of responding.
constexpr unsigned hang_up = 0;

// A fake of vizor's ingest endpoint on a free loopback port. It refuses connections until start()
// is called, and then serves them one at a time on its own thread. It uses Beast, because
// http::Server can neither reserve a port without listening nor hang up on one request.
class FakeVizor {
 public:
  // `choose_status` runs on the server thread with the number of each request, starting at 1, and
  // returns the HTTP status to send. The request's lines are recorded if the status is 200 or
  // hang_up.
  explicit FakeVizor(std::function<unsigned(std::uint64_t request)> choose_status);
  ~FakeVizor();
  FakeVizor(const FakeVizor&) = delete;
  FakeVizor& operator=(const FakeVizor&) = delete;

  void start();
  std::string url() const;

  // Returns the number of requests received so far, including rejected ones.
  std::uint64_t requests() const { return requests_; }

  // Returns the sequence numbers of the recorded lines in order of arrival, without duplicates.
  std::vector<std::uint64_t> seqs() const;

  // Returns the number of accepted lines whose sequence number had already been recorded.
  std::uint64_t duplicates() const { return duplicates_; }

 private:
  void accept_next();
  void serve_request();
  void record_lines(std::string_view body);

  std::function<unsigned(std::uint64_t)> choose_status_;
  boost::asio::io_context loop_;
  boost::asio::ip::tcp::acceptor acceptor_{loop_, boost::asio::ip::tcp::v4()};
  boost::asio::ip::tcp::socket socket_{loop_};
  boost::beast::flat_buffer buffer_;
  std::optional<boost::beast::http::request_parser<boost::beast::http::string_body>> parser_;
  std::uint16_t port_ = 0;
  std::atomic<std::uint64_t> requests_ = 0;
  std::atomic<std::uint64_t> duplicates_ = 0;
  mutable std::mutex mutex_;
  std::vector<std::uint64_t> seqs_;
  std::set<std::uint64_t> seen_;
  std::thread thread_;
};

// Collects the gaps (ranges of lost events) that an EventStream reports. Thread-safe.
class GapRecorder {
 public:
  // Returns the gap callback to pass to an EventStream. This object must outlive the stream.
  std::function<void(event::TraceGap)> listener();
  std::vector<event::TraceGap> all() const;

 private:
  mutable std::mutex mutex_;
  std::vector<event::TraceGap> gaps_;
};

// A pipe that stands in for a process's stdout. The code under test writes to write_end().
class Pipe {
 public:
  Pipe();
  ~Pipe();
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;

  int write_end() const { return fds_[1]; }

  // Returns the bytes that are currently in the pipe, without blocking.
  std::string read();
  // Closes the read end, so that writes fail with EPIPE.
  void close_reader();

 private:
  int fds_[2] = {-1, -1};
};

// Returns an encoder that writes an event as {"seq":7,"x":"xxx"}, with `padding` x characters in
// the value.
std::function<void(const event::Event&, std::string&)> encode_seq(std::size_t padding = 0);
// Returns the sequence number of each line written by encode_seq(), or 0 for a malformed line.
std::vector<std::uint64_t> parse_seqs(std::string_view lines);
// Returns events with the sequence numbers `first` through `last`.
std::vector<event::Event> make_events(std::uint64_t first, std::uint64_t last);
// Polls until `done` returns true. Returns false if that takes more than 8 seconds.
bool eventually(const std::function<bool()>& done);

// Returns true if `received` is sorted and each sequence number from 1 through `last` occurs
// exactly once, either in `received` or in one of the `gaps`.
bool is_accounted_for(const std::vector<std::uint64_t>& received,
                      const std::vector<event::TraceGap>& gaps,
                      std::uint64_t last);

}  // namespace graftd::stream_test
