#include "net/peers/inbound.hpp"

#include "core/raft/message.hpp"
#include "net/tls/certificates.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>
#include <vector>

namespace graftd {

namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

constexpr auto accept_pause = std::chrono::milliseconds(100);

bool is_same_process(const Greeting& a, const Greeting& b) {
  return a.directory == b.directory && a.incarnation == b.incarnation;
}

}  // namespace

InboundLink::InboundLink(tcp::socket socket, Identity own, const PeerLimits& limits)
    : own_(std::move(own)),
      limits_(limits),
      queue_(limits.queue_messages_max, limits.queue_bytes_max),
      timer_(socket.get_executor()),
      stream_(std::make_shared<PeerStream>(std::move(socket), limits)) {}

void InboundLink::start(InboundHandlers handlers,
                        const std::shared_ptr<Certificates>& certificates) {
  handlers_ = std::move(handlers);
  timer_.expires_after(limits_.greeting_timeout);
  timer_.async_wait([self = shared_from_this()](const error_code& error) {
    if (!error && self->state_ != State::accepted && self->state_ != State::closed) {
      self->broke("peer handshake timeout");
    }
  });
  if (!certificates) {
    return listen();
  }
  stream_->shake_hands(certificates, TlsRole::called_member, [this, certificates](const auto& it) {
    took_handshake(it, certificates->tolerates_plain());
  });
}

void InboundLink::took_handshake(const Handshake& handshake, bool tolerates_plain) {
  using End = Handshake::End;
  if (handshake.end == End::secured || (handshake.end == End::plain && tolerates_plain)) {
    return listen();
  }
  if (handshake.end != End::broken) {
    handlers_.on_unproven(handshake.why);
  }
  broke(handshake.why);
}

void InboundLink::listen() {
  stream_->start({
      .on_frame = [this](std::string_view payload) { took_frame(payload); },
      .on_written = [this] { pump(); },
      .on_broken = [this](const std::string& why) { broke(why); },
  });
}

void InboundLink::took_frame(std::string_view payload) {
  const auto self = shared_from_this();  // a handler may let this link go
  if (state_ == State::silent) {
    return took_greeting(payload);
  }
  if (state_ == State::refused) {
    return;
  }
  if (is_answer(payload)) {
    if (const auto news = decode_answer(payload)) {
      handlers_.on_news(news->addresses);
    }
    return;
  }
  auto message = decode_message(payload, greeting_.node, own_.node);
  if (!message) {
    return broke("the peer sent an invalid message");
  }
  handlers_.on_message(*this, std::move(*message));
}

void InboundLink::took_greeting(std::string_view payload) {
  auto decoded = decode_greeting(payload);
  if (const auto* refusal = std::get_if<Refusal>(&decoded)) {
    return answer({.verdict = refusal->verdict,
                   .refusal = refusal->why,
                   .cluster = own_.cluster,
                   .node = own_.node,
                   .directory = own_.directory});
  }
  const auto& greeting = std::get<Greeting>(decoded);
  if (const std::string doubt = stream_->doubt_of(greeting.node); !doubt.empty()) {
    handlers_.on_unproven(doubt);
    return answer({.verdict = Verdict::refused, .refusal = doubt, .node = own_.node});
  }
  const GreetingAnswer reply = handlers_.on_greeting(greeting);
  if (!reply.accepted()) {
    return answer(reply);
  }
  greeting_ = greeting;
  timer_.cancel();
  stream_->set_payload_bytes_max(limits_.message_bytes_max);
  answer(reply);
  handlers_.on_accepted(*this);
}

void InboundLink::answer(const GreetingAnswer& answer) {
  if (state_ == State::closed) {
    return;
  }
  state_ = answer.accepted() ? State::accepted : State::refused;
  const std::size_t start = begin_frame(frames_);
  encode_answer(answer, frames_);
  finish_frame(frames_, start);
  stream_->write(frames_);
}

void InboundLink::send(Message message) {
  if (state_ != State::accepted) {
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

void InboundLink::tell(std::string news) {
  if (state_ == State::accepted) {
    queue_.set_news(std::move(news));
    pump();
  }
}

void InboundLink::pump() {
  if (state_ == State::refused && !stream_->writing()) {
    return broke("refused");
  }
  if (state_ == State::accepted && !stream_->writing()) {
    queue_.encode(frames_, limits_.write_bytes_max);
    stream_->write(frames_);
  }
}

void InboundLink::broke(const std::string& why) {
  const auto self = shared_from_this();
  const auto unsent = queue_.take();
  close();
  for (const Message& message : unsent) {
    handlers_.on_drop(message, "closed");
  }
  handlers_.on_broken(*this, why);
}

void InboundLink::close() {
  state_ = State::closed;
  timer_.cancel();
  stream_->close();
}

PeerAcceptor::PeerAcceptor(boost::asio::io_context& loop,
                           const Identity& own,
                           const PeerLimits& limits,
                           std::shared_ptr<Certificates> certificates,
                           AcceptorHandlers handlers)
    : own_(own),
      limits_(limits),
      certificates_(std::move(certificates)),
      handlers_(std::move(handlers)),
      acceptor_(loop),
      timer_(loop) {}

void PeerAcceptor::listen(const std::string& host, std::uint16_t port) {
  try {
    tcp::resolver resolver(acceptor_.get_executor());
    const auto flags = tcp::resolver::passive | tcp::resolver::numeric_service;
    const tcp::endpoint endpoint =
        resolver.resolve(host, std::to_string(port), flags).begin()->endpoint();
    acceptor_.open(endpoint.protocol());
    acceptor_.set_option(tcp::acceptor::reuse_address(true));
    acceptor_.bind(endpoint);
    acceptor_.listen();
  } catch (const boost::system::system_error& error) {
    throw std::runtime_error("cannot listen for peers on " + host + ":" + std::to_string(port) +
                             ": " + error.code().message() +
                             "; set -raddr to an unused local address");
  }
  accept();
}

std::uint16_t PeerAcceptor::port() const { return acceptor_.local_endpoint().port(); }

void PeerAcceptor::accept() {
  acceptor_.async_accept([self = shared_from_this()](const error_code& error, tcp::socket socket) {
    if (self->closed_) {
      return;
    }
    if (!error) {
      self->accepted(std::move(socket));
      return self->accept();
    }
    // Out of descriptors or memory: others may give some back.
    self->timer_.expires_after(accept_pause);
    self->timer_.async_wait([self](const error_code&) {
      if (!self->closed_) {
        self->accept();
      }
    });
  });
}

// Connections that never greet cannot keep peers out: the oldest of them gives way.
void PeerAcceptor::accepted(tcp::socket socket) {
  if (silent_.size() >= limits_.strangers_max) {
    ++turned_away_;
    silent_.front()->close();
    silent_.pop_front();
  }
  error_code ignored;
  const tcp::endpoint remote = socket.remote_endpoint(ignored);
  const auto link = std::make_shared<InboundLink>(std::move(socket), own_, limits_);
  silent_.push_back(link);
  InboundHandlers handlers{
      .on_greeting = [this](const Greeting& greeting) { return answer(greeting); },
      .on_accepted = [this](InboundLink& from) { admit(from); },
      .on_message =
          [this](InboundLink& from, Message message) {
            handlers_.on_message(std::move(message), from.greeting().directory);
          },
      .on_news = [this](const AddressBook& news) { handlers_.on_news(news); },
      .on_drop = [this](const Message& message,
                        const std::string& why) { handlers_.on_drop(message, why); },
      .on_broken = [this](InboundLink& from, const std::string& why) { broke(from, why); },
      .on_unproven =
          [this, remote](const std::string& why) {
            if (handlers_.on_unproven) {
              handlers_.on_unproven(address_text(remote), why);
            }
          },
  };
  link->start(std::move(handlers), certificates_);
}

GreetingAnswer PeerAcceptor::answer(const Greeting& greeting) {
  const std::optional<Refusal> refusal = judge(greeting);
  if (!refusal) {
    return handlers_.on_greeting(greeting);
  }
  if (greeting.cluster != own_.cluster && greeting.to == own_.node) {
    handlers_.on_foreign_call(greeting);
  }
  if (refusal->verdict != Verdict::elsewhere) {
    handlers_.on_refused(greeting.node, refusal->why);
  }
  return {.verdict = refusal->verdict,
          .refusal = refusal->why,
          .cluster = own_.cluster,
          .node = own_.node,
          .directory = own_.directory,
          .addresses = own_addresses(own_)};
}

std::optional<Refusal> PeerAcceptor::judge(const Greeting& greeting) const {
  if (auto refusal = refusal_of(greeting, own_)) {
    return refusal;
  }
  const InboundLink* old = find(greeting.node);
  if (old != nullptr && greeting.directory == old->greeting().directory) {
    return refusal_beside(old->greeting(), greeting, handlers_.last_start_of(greeting));
  }
  const Member* member = configuration_.find(greeting.node);
  if (old != nullptr && member != nullptr && is_replaced(greeting.directory, *member) &&
      !is_replaced(old->greeting().directory, *member)) {
    return Refusal{"the name " + greeting.node.text +
                   " belongs to a running member; give each server its own -id"};
  }
  if (old == nullptr && is_full_for(greeting.node)) {
    return Refusal{own_.node.text + " already has " + std::to_string(limits_.strangers_max) +
                   " connections from non-members"};
  }
  return std::nullopt;
}

bool PeerAcceptor::is_full_for(const NodeId& peer) const {
  const auto strangers = std::count_if(accepted_.begin(), accepted_.end(), [&](const auto& link) {
    return !configuration_.contains(link.first);
  });
  return !configuration_.contains(peer) &&
         static_cast<std::size_t>(strangers) >= limits_.strangers_max;
}

void PeerAcceptor::admit(InboundLink& link) {
  const auto shared = link.shared_from_this();
  const NodeId peer = link.peer();
  silent_.remove(shared);
  link.count_for(handlers_.traffic_with(peer));
  const auto old = std::exchange(accepted_[peer], shared);
  if (old) {
    old->close();
    if (is_same_process(old->greeting(), link.greeting())) {
      return;  // the same life of the peer has dialled again: its stream goes on
    }
    handlers_.on_down(peer, "the peer was started again");
  }
  handlers_.on_up(peer);
  if (const Member* member = configuration_.find(peer);
      member != nullptr && is_replaced(link.greeting().directory, *member)) {
    handlers_.on_refused(peer, replaced_sentence(peer));
  }
}

void PeerAcceptor::broke(InboundLink& link, const std::string& why) {
  const auto shared = link.shared_from_this();
  silent_.remove(shared);
  if (link.peer().text.empty()) {
    ++turned_away_;
  }
  const auto found = accepted_.find(link.peer());
  if (found != accepted_.end() && found->second == shared) {
    const NodeId peer = found->first;
    accepted_.erase(found);
    handlers_.on_down(peer, why);
  }
}

void PeerAcceptor::set_configuration(const Configuration& next) {
  const Configuration old = std::exchange(configuration_, next);
  std::vector<NodeId> over;
  for (const auto& [peer, link] : accepted_) {
    const Member* member = configuration_.find(peer);
    if (member == nullptr ? old.contains(peer) : is_replaced(link->greeting().directory, *member)) {
      over.push_back(peer);
    }
  }
  for (const NodeId& peer : over) {
    const auto link = accepted_.extract(peer);
    if (!link.empty()) {
      link.mapped()->close();
      handlers_.on_down(peer,
                        configuration_.contains(peer) ? "another server has taken its name"
                                                      : "no longer a member");
    }
  }
}

void PeerAcceptor::tell(const std::string& news) {
  for (const auto& [peer, link] : accepted_) {
    link->tell(news);
  }
}

InboundLink* PeerAcceptor::find(const NodeId& peer) const {
  const auto found = accepted_.find(peer);
  return found == accepted_.end() ? nullptr : found->second.get();
}

void PeerAcceptor::close() {
  closed_ = true;
  error_code ignored;
  acceptor_.close(ignored);
  timer_.cancel();
  for (const auto& [peer, link] : accepted_) {
    link->close();
  }
  for (const auto& link : silent_) {
    link->close();
  }
  accepted_.clear();
  silent_.clear();
}

}  // namespace graftd
