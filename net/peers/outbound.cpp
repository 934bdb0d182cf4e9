#include "net/peers/outbound.hpp"

#include "core/entry.hpp"
#include "core/host_port.hpp"
#include "core/raft/message.hpp"
#include "net/peers/handshake.hpp"
#include "net/tls/certificates.hpp"

#include <boost/asio/connect.hpp>

#include <algorithm>
#include <cstring>
#include <utility>

namespace graftd {

namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;
using Clock = std::chrono::steady_clock;

}  // namespace

OutboundLink::OutboundLink(boost::asio::io_context& loop,
                           const Identity& own,
                           NodeId peer,
                           const PeerLimits& limits,
                           std::shared_ptr<Certificates> certificates,
                           OutboundHandlers handlers)
    : loop_(loop),
      own_(own),
      peer_(std::move(peer)),
      limits_(limits),
      certificates_(std::move(certificates)),
      handlers_(std::move(handlers)),
      queue_(limits.queue_messages_max, limits.queue_bytes_max),
      timer_(loop),
      lookup_(loop),
      socket_(loop),
      random_(digest_of(own.node.text + peer_.text).value ^ own.directory.value) {}

void OutboundLink::set_target(std::vector<std::string> addresses, DirectoryId directory) {
  if (state_ == State::closed || (addresses == addresses_ && directory == directory_)) {
    return;
  }
  const bool is_other = std::exchange(directory_, directory) != directory;
  addresses_ = std::move(addresses);
  if (state_ == State::up && !is_other && addresses_.front() == linked_to_) {
    return;
  }
  tried_ = 0;
  failures_.clear();
  redial_delay_ = Duration::zero();
  dial();
}

void OutboundLink::tell(std::string news) {
  if (state_ == State::up && !finishing_) {
    queue_.set_news(std::move(news));
    pump();
  }
}

void OutboundLink::send(Message message) {
  if (state_ == State::closed || finishing_) {
    return handlers_.on_drop(message, "closed");
  }
  if (weight_of(message) > limits_.message_bytes_max) {
    return handlers_.on_drop(message, "too-long");
  }
  if (!queue_.push(message)) {
    return handlers_.on_drop(message, "queue-full");
  }
  pump();
}

void OutboundLink::dial_now() {
  if (state_ == State::waiting && !finishing_) {
    dial();
  }
}

void OutboundLink::finish() {
  if (state_ == State::closed || finishing_) {
    return;
  }
  finishing_ = true;
  if (state_ == State::waiting) {
    return give_up();
  }
  after(limits_.farewell_max, [](OutboundLink& link) { link.give_up(); });
  pump();
}

void OutboundLink::give_up() {
  close();
  drop_queue("closed");
}

void OutboundLink::close() {
  state_ = State::closed;
  stop_attempt();
}

// Ends whatever is under way; its handlers will find that they are of an older attempt.
void OutboundLink::stop_attempt() {
  ++attempt_;
  error_code ignored;
  timer_.cancel();
  lookup_.forget();
  socket_.close(ignored);
  if (stream_) {
    stream_->close();
    stream_.reset();
  }
}

void OutboundLink::after(Duration delay, void (*then)(OutboundLink&)) {
  timer_.expires_after(delay);
  timer_.async_wait([self = shared_from_this(), attempt = attempt_, then](const error_code& error) {
    if (!error && attempt == self->attempt_) {
      then(*self);
    }
  });
}

void OutboundLink::dial() {
  stop_attempt();
  state_ = State::dialling;
  after(limits_.connect_timeout, [](OutboundLink& link) { link.fail("connection timeout"); });
  resolve();
}

void OutboundLink::resolve() {
  const auto read = read_host_port(address());
  const HostPort* address = std::get_if<HostPort>(&read);
  if (address == nullptr) {
    return fail("the address is not host:port");
  }
  lookup_.begin(address->host, address->port, [this](NameLookup::Found found) {
    const auto self = shared_from_this();  // a handler may let this link go
    if (!found) {
      return fail(found.error().message);
    }
    std::vector<tcp::endpoint> endpoints;
    for (const addrinfo* it = found->get(); it != nullptr; it = it->ai_next) {
      tcp::endpoint& endpoint = endpoints.emplace_back();
      endpoint.resize(it->ai_addrlen);
      std::memcpy(endpoint.data(), it->ai_addr, it->ai_addrlen);
    }
    connect(endpoints);
  });
}

void OutboundLink::connect(const Results& endpoints) {
  boost::asio::async_connect(socket_,
                             endpoints,
                             [self = shared_from_this(), attempt = attempt_](
                                 const error_code& error, const tcp::endpoint&) {
                               if (attempt != self->attempt_) {
                                 return;
                               }
                               if (error) {
                                 return self->fail(error.message());
                               }
                               self->shake_hands();
                             });
}

void OutboundLink::shake_hands() {
  stream_ = std::make_shared<PeerStream>(std::exchange(socket_, tcp::socket(loop_)), limits_);
  stream_->count_for(handlers_.traffic);
  if (!certificates_ || falls_back_) {
    return greet();
  }
  stream_->shake_hands(
      certificates_, TlsRole::calling_member, [this](const Handshake& it) { took_handshake(it); });
}

void OutboundLink::took_handshake(const Handshake& handshake) {
  const auto self = shared_from_this();  // a handler may let this link go
  if (handshake.end == Handshake::End::secured) {
    return greet();
  }
  if (handshake.end == Handshake::End::plain && certificates_->tolerates_plain()) {
    falls_back_ = true;
    return dial();
  }
  fail(handshake.why, handshake.end == Handshake::End::refused);
}

void OutboundLink::greet() {
  state_ = State::greeting;
  stream_->start({
      .on_frame = [this](std::string_view payload) { took_frame(payload); },
      .on_written = [this] { pump(); },
      .on_broken = [this](const std::string& why) { broke(why); },
  });
  std::string frames;
  const std::size_t start = begin_frame(frames);
  encode_greeting(handlers_.greeting(), frames);
  finish_frame(frames, start);
  stream_->write(frames);
  after(limits_.greeting_timeout, [](OutboundLink& link) { link.fail("peer handshake timeout"); });
}

void OutboundLink::took_frame(std::string_view payload) {
  const auto self = shared_from_this();  // a handler may let this link go
  if (state_ == State::greeting) {
    return took_answer(payload);
  }
  if (is_answer(payload)) {
    if (const auto news = decode_answer(payload)) {
      handlers_.on_news(news->addresses);
    }
    return;
  }
  auto message = decode_message(payload, peer_, own_.node);
  if (!message) {
    return broke("the peer sent an invalid message");
  }
  handlers_.on_message(std::move(*message), peer_directory_);
}

void OutboundLink::took_answer(std::string_view payload) {
  auto answer = decode_answer(payload);
  if (!answer) {
    return fail("the remote server is not a graftd peer");
  }
  // Another member may be at this address now, and say so in its own name; no more than that.
  std::string doubt = stream_->doubt_of(answer->node);
  if (doubt.empty() && (answer->accepted() || answer->verdict == Verdict::superseded)) {
    doubt = stream_->doubt_of(peer_);
  }
  if (!doubt.empty()) {
    return fail(doubt, true);
  }
  if (!answer->accepted()) {
    const std::uint64_t attempt = attempt_;
    handlers_.on_answer(*answer);
    if (attempt == attempt_) {  // else what it told sent us elsewhere
      fail(answer->refusal, answer->verdict != Verdict::elsewhere);
    }
    return;
  }
  if (!finishing_) {
    timer_.cancel();
  }
  peer_directory_ = answer->directory;
  state_ = State::up;
  falls_back_ = false;
  up_since_ = Clock::now();
  linked_to_ = address();
  tried_ = 0;
  failures_.clear();
  stream_->set_payload_bytes_max(limits_.message_bytes_max);
  handlers_.on_answer(*answer);
  if (state_ != State::up) {
    return;
  }
  handlers_.on_up();
  pump();
}

// Everything queued leaves in one write; what comes meanwhile leaves in the next.
void OutboundLink::pump() {
  if (state_ != State::up || stream_->writing()) {
    return;
  }
  if (finishing_ && queue_.empty()) {
    return close();
  }
  queue_.encode(frames_, limits_.write_bytes_max);
  stream_->write(frames_);
}

void OutboundLink::broke(const std::string& why) {
  const auto self = shared_from_this();
  if (finishing_ || state_ != State::up) {
    return fail(why);
  }
  if (Clock::now() - up_since_ < limits_.sound_after) {
    redial_later();
  } else {
    redial_delay_ = Duration::zero();
    dial();
  }
  if (state_ != State::closed) {
    handlers_.on_broken(why);
  }
}

// What is queued would be stale by the time the peer is back.
void OutboundLink::fail(std::string why, bool refused) {
  if (finishing_) {
    return give_up();
  }
  failures_ += (failures_.empty() ? "" : "; ") + (refused ? why : address() + ": " + why);
  const bool is_last = ++tried_ % addresses_.size() == 0;
  redial_later();
  drop_queue("down");
  if (is_last) {
    handlers_.on_failure(refused, std::exchange(failures_, {}));
  }
}

void OutboundLink::redial_later() {
  stop_attempt();
  falls_back_ = false;
  state_ = State::waiting;
  redial_delay_ = std::clamp(redial_delay_ * 2, limits_.redial_min, limits_.redial_max);
  const Duration jitter = random_.between(Duration::zero(), redial_delay_ / 2);
  after(redial_delay_ + jitter, [](OutboundLink& link) { link.dial(); });
}

void OutboundLink::drop_queue(const std::string& why) {
  for (const Message& message : queue_.take()) {
    handlers_.on_drop(message, why);
  }
}

}  // namespace graftd
