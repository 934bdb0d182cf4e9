#include "test/net/sinks/fixture.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <charconv>
#include <chrono>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace graftd::stream_test {

namespace {

// Waits until `descriptor` is readable or closed. Returns false if `stopped` is set first.
bool wait_readable(int descriptor, const std::atomic<bool>& stopped) {
  while (!stopped) {
    pollfd poll_fd{.fd = descriptor, .events = POLLIN, .revents = 0};
    if (::poll(&poll_fd, 1, 10) > 0) {
      return true;
    }
  }
  return false;
}

// Removes the first HTTP request from `buffer` and stores its body in `body`. Returns false if the
// request is incomplete.
bool extract_request(std::string& buffer, std::string& body) {
  const std::size_t headers_end = buffer.find("\r\n\r\n");
  if (headers_end == std::string::npos) {
    return false;
  }
  std::string headers = buffer.substr(0, headers_end);
  std::transform(headers.begin(), headers.end(), headers.begin(), [](unsigned char c) {
    return static_cast<char>(std::tolower(c));
  });
  const std::size_t field = headers.find("content-length: ");
  const std::size_t length = std::stoul(headers.substr(field + 16));
  if (buffer.size() < headers_end + 4 + length) {
    return false;
  }
  body = buffer.substr(headers_end + 4, length);
  buffer.erase(0, headers_end + 4 + length);
  return true;
}

}  // namespace

FakeVizor::FakeVizor(std::function<unsigned(std::uint64_t)> choose_status)
    : choose_status_(std::move(choose_status)) {
  listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(address);
  ::bind(listener_, reinterpret_cast<sockaddr*>(&address), size);
  ::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size);
  port_ = ntohs(address.sin_port);
}

FakeVizor::~FakeVizor() {
  stopped_ = true;
  if (thread_.joinable()) {
    thread_.join();
  }
  ::close(listener_);
}

void FakeVizor::start() {
  ::listen(listener_, 16);
  thread_ = std::thread([this] { serve(); });
}

std::string FakeVizor::url() const { return "http://127.0.0.1:" + std::to_string(port_); }

std::vector<std::uint64_t> FakeVizor::seqs() const {
  const std::scoped_lock lock(mutex_);
  return seqs_;
}

void FakeVizor::serve() {
  while (wait_readable(listener_, stopped_)) {
    const int socket = ::accept(listener_, nullptr, nullptr);
    serve_connection(socket);
    ::close(socket);
  }
}

void FakeVizor::serve_connection(int socket) {
  std::string buffer;
  std::string body;
  char chunk[65536];
  while (wait_readable(socket, stopped_)) {
    const ssize_t bytes = ::recv(socket, chunk, sizeof(chunk), 0);
    if (bytes <= 0) {
      return;
    }
    buffer.append(chunk, static_cast<std::size_t>(bytes));
    while (extract_request(buffer, body)) {
      const unsigned status = choose_status_(++requests_);
      if (status == 200 || status == hang_up) {
        record_lines(body);
      }
      if (status == hang_up) {
        return;
      }
      const std::string response =
          "HTTP/1.1 " + std::to_string(status) + " Said\r\nContent-Length: 0\r\n\r\n";
      ::send(socket, response.data(), response.size(), MSG_NOSIGNAL);
    }
  }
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
