#pragma once

#include "net/etcd/service_context.hpp"
#include "net/grpc/call.hpp"

#include <functional>
#include <google/protobuf/message.h>
#include <list>
#include <memory>
#include <utility>
#include <variant>

namespace graftd {

using ProtoMessage = google::protobuf::Message;

// What comes next of an answer: a message, or its end.
using EtcdNext = std::variant<std::unique_ptr<ProtoMessage>, GrpcStatus>;
using EtcdTake = std::function<void(EtcdNext)>;

// A GrpcCall whose messages are read, whatever they came in: protobuf's bytes or JSON. Who takes an
// answer may let go of the call at once: so a call that has more to do holds itself meanwhile.
class EtcdCall {
 public:
  virtual ~EtcdCall() = default;
  virtual void hear(const ProtoMessage& message) = 0;

  virtual void hear_end() {}

  virtual void next(EtcdTake take) = 0;
};

// What is to be told, for whoever takes it, one after the other.
class EtcdOutlet {
 public:
  void put(EtcdNext next) {
    if (take_) {
      return std::exchange(take_, nullptr)(std::move(next));
    }
    waiting_.push_back(std::move(next));
  }

  void next(EtcdTake take) {
    if (waiting_.empty()) {
      take_ = std::move(take);
      return;
    }
    EtcdNext first = std::move(waiting_.front());
    waiting_.pop_front();
    take(std::move(first));
  }

  // Somebody waits for something.
  bool is_wanted() const { return take_ != nullptr; }

 private:
  EtcdTake take_;
  std::list<EtcdNext> waiting_;  // empty while somebody waits; then a list costs nothing
};

template <class Told>
using EtcdReply = std::function<void(std::variant<Told, GrpcStatus>)>;

// The whole answer to one request.
template <class Told>
void put_answer(EtcdOutlet& out, std::variant<Told, GrpcStatus> told) {
  if (auto* status = std::get_if<GrpcStatus>(&told)) {
    return out.put(std::move(*status));
  }
  out.put(std::make_unique<Told>(std::move(std::get<Told>(told))));
  out.put(GrpcStatus{});
}

// One request, one answer. `answer(store, asked, reply)` calls its reply once, now or later.
template <class Asked, class Told, auto answer>
class EtcdQuestion : public EtcdCall,
                     public std::enable_shared_from_this<EtcdQuestion<Asked, Told, answer>> {
 public:
  explicit EtcdQuestion(std::shared_ptr<EtcdStore> store) : store_(std::move(store)) {}

  void hear(const ProtoMessage& message) override {
    answer(*store_,
           static_cast<const Asked&>(message),
           [weak = this->weak_from_this()](std::variant<Told, GrpcStatus> told) {
             if (const auto self = weak.lock()) {
               put_answer(self->out_, std::move(told));
             }
           });
  }

  void next(EtcdTake take) override { out_.next(std::move(take)); }

 private:
  std::shared_ptr<EtcdStore> store_;
  EtcdOutlet out_;
};

}  // namespace graftd
