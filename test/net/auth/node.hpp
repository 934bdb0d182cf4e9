#pragma once

#include "net/auth/authorizer.hpp"
#include "test/core/replica/server.hpp"

#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

namespace graftd::test {

// A node of one behind its gate, without a network. For its replica time stands still.
class GatedNode {
 public:
  explicit GatedNode(Encryption encryption = Encryption::none)
      : warden(encryption, [this](const Audit& it) { audits.push_back(it); }),
        gate(warden,
             {.now = [this] { return start().mono + passed; },
              .wall = [this] { return start().wall + passed; },
              .ask =
                  [this](Request request, Instant deadline, const AskedBy& by, TakeAnswer done) {
                    post([=, this] { ask_replica(request, deadline, by.guard, done); });
                  },
              .post = [this](std::function<void()> later) { post(std::move(later)); }}),
        server_(bootstrap({"n0"}, voter_at("h:1"))) {
    server_.elect();
    warden.on_change([this] { post([this] { gate.judge_again(); }); });
  }

  ~GatedNode() { warden.stop_working(); }

  // Until nobody asks for anything; whether somebody did.
  bool work() {
    std::unique_lock lock(mutex_);
    const bool has_work = !posted_.empty();
    while (!posted_.empty()) {
      std::function<void()> next = std::move(posted_.front());
      posted_.pop_front();
      lock.unlock();
      std::exchange(next, nullptr)();
      lock.lock();
    }
    return has_work;
  }

  // Also for slow hashes.
  void work_until(const std::function<bool()>& is_done) {
    for (work(); !is_done(); work()) {
      std::unique_lock lock(mutex_);
      has_post_.wait(lock, [this] { return !posted_.empty(); });
    }
  }

  Duration passed{};  // for the gate
  std::vector<Audit> audits;
  std::vector<Request> requests;  // that came through to the replica
  Warden warden;
  Gate gate;

 private:
  static Moment start() { return after(std::chrono::seconds(3)); }

  void post(std::function<void()> later) {
    const std::lock_guard lock(mutex_);
    posted_.push_back(std::move(later));
    has_post_.notify_one();
  }

  void ask_replica(const Request& request,
                   Instant deadline,
                   const std::optional<AuthGuard>& guard,
                   const TakeAnswer& done) {
    requests.push_back(request);
    waiting_.emplace(++asked_, done);
    const Effects out =
        server_.step(start(), ClientRequest{{asked_}, request, deadline, "", guard});
    for (const Answer& answer : out.answers) {
      if (auto asked = waiting_.extract(answer.id.value)) {
        asked.mapped()(answer);
      }
    }
  }

  Server server_;
  std::mutex mutex_;
  std::condition_variable has_post_;
  std::deque<std::function<void()>> posted_;
  std::map<std::uint64_t, TakeAnswer> waiting_;
  std::uint64_t asked_ = 0;
};

}  // namespace graftd::test
