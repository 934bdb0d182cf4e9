#include "test/net/sinks/fixture.hpp"

#include <boost/beast/http/read.hpp>
#include <boost/beast/http/write.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <fcntl.h>
#include <unistd.h>
#include <utility>

namespace graftd::stream_test {

namespace beast = boost::beast;

FakeVizor::FakeVizor(std::function<unsigned(std::uint64_t)> choose_status)
    : choose_status_(std::move(choose_status)) {
  acceptor_.bind({boost::asio::ip::address_v4::loopback(), 0});
  port_ = acceptor_.local_endpoint().port();
}

FakeVizor::~FakeVizor() {
  loop_.stop();
  if (thread_.joinable()) {
    thread_.join();
  }
}

void FakeVizor::start() {
  acceptor_.listen();
  accept_next();
  thread_ = std::thread([this] { loop_.run(); });
}

std::string FakeVizor::url() const { return "http://127.0.0.1:" + std::to_string(port_); }

std::vector<std::uint64_t> FakeVizor::seqs() const {
  const std::scoped_lock lock(mutex_);
  return seqs_;
}

void FakeVizor::accept_next() {
  socket_.close();
  buffer_.clear();
  acceptor_.async_accept(socket_, [this](beast::error_code) { serve_request(); });
}

void FakeVizor::serve_request() {
  parser_.emplace().body_limit(UINT64_MAX);
  beast::http::async_read(socket_, buffer_, *parser_, [this](beast::error_code error, std::size_t) {
    if (error) {
      return accept_next();
    }
    const unsigned status = choose_status_(++requests_);
    if (status == 200 || status == hang_up) {
      record_lines(parser_->get().body());
    }
    if (status == hang_up) {
      return accept_next();
    }
    beast::http::response<beast::http::string_body> response;
    response.result(status);
    response.prepare_payload();
    beast::http::write(socket_, response, error);  // After an error, the next read fails too.
    serve_request();
  });
}

void FakeVizor::record_lines(std::string_view body) {
  const std::scoped_lock lock(mutex_);
  for (const std::uint64_t seq : parse_seqs(body)) {
    if (seen_.insert(seq).second) {
      seqs_.push_back(seq);
    } else {
      ++duplicates_;
    }
  }
}

std::function<void(event::TraceGap)> GapRecorder::listener() {
  return [this](event::TraceGap gap) {
    const std::scoped_lock lock(mutex_);
    gaps_.push_back(std::move(gap));
  };
}

std::vector<event::TraceGap> GapRecorder::all() const {
  const std::scoped_lock lock(mutex_);
  return gaps_;
}

Pipe::Pipe() {
  if (::pipe2(fds_, O_CLOEXEC) == 0) {
    ::fcntl(fds_[0], F_SETFL, O_NONBLOCK);
  }
}

Pipe::~Pipe() {
  close_reader();
  ::close(fds_[1]);
}

std::string Pipe::read() {
  std::string all;
  char chunk[65536];
  for (ssize_t bytes = 1; bytes > 0;) {
    bytes = ::read(fds_[0], chunk, sizeof(chunk));
    all.append(chunk, bytes > 0 ? static_cast<std::size_t>(bytes) : 0);
  }
  return all;
}

void Pipe::close_reader() {
  if (fds_[0] >= 0) {
    ::close(std::exchange(fds_[0], -1));
  }
}

std::function<void(const event::Event&, std::string&)> encode_seq(std::size_t padding) {
  return [padding](const event::Event& event, std::string& out) {
    out +=
        "{\"seq\":" + std::to_string(event.seq) + ",\"x\":\"" + std::string(padding, 'x') + "\"}";
  };
}

std::vector<std::uint64_t> parse_seqs(std::string_view lines) {
  constexpr std::string_view prefix = "{\"seq\":";
  std::vector<std::uint64_t> seqs;
  for (std::size_t pos = 0; pos < lines.size();) {
    const std::size_t end = std::min(lines.find('\n', pos), lines.size());
    const std::string_view line = lines.substr(pos, end - pos);
    std::uint64_t seq = 0;
    if (line.starts_with(prefix) && line.ends_with("\"}")) {
      std::from_chars(line.data() + prefix.size(), line.data() + line.size(), seq);
    }
    seqs.push_back(seq);
    pos = end + 1;
  }
  return seqs;
}

std::vector<event::Event> make_events(std::uint64_t first, std::uint64_t last) {
  std::vector<event::Event> all;
  for (std::uint64_t seq = first; seq <= last; ++seq) {
    event::Event event;
    event.node = {"node0"};
    event.seq = seq;
    all.push_back(std::move(event));
  }
  return all;
}

bool eventually(const std::function<bool()>& done) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(8);
  while (!done()) {
    if (std::chrono::steady_clock::now() > deadline) {
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

bool is_accounted_for(const std::vector<std::uint64_t>& received,
                      const std::vector<event::TraceGap>& gaps,
                      std::uint64_t last) {
  if (!std::is_sorted(received.begin(), received.end())) {
    return false;
  }
  std::vector<int> seen(last + 1, 0);
  for (const std::uint64_t seq : received) {
    ++seen.at(seq);
  }
  for (const event::TraceGap& gap : gaps) {
    for (std::uint64_t seq = gap.from; seq <= gap.to; ++seq) {
      ++seen.at(seq);
    }
  }
  return std::count(seen.begin() + 1, seen.end(), 1) == static_cast<std::ptrdiff_t>(last);
}

}  // namespace graftd::stream_test
