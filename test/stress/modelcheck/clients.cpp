// The KV, lease and compaction clients. The watch client and the quota client have their own files.
#include "test/stress/modelcheck/clients.hpp"

#include "test/stress/modelcheck/model.hpp"
#include "test/stress/modelcheck/requests.hpp"

#include <fmt/format.h>

#include <thread>

namespace graftd::modelcheck {
namespace {

using std::chrono::milliseconds;

constexpr std::int64_t lease_ttl_seconds = 2;
constexpr std::uint64_t lease_key_slots = 12;

// The compaction client. Each round sets up the two situations in which a compaction must not harm
// a watch: a watch on an idle key that is up to date, and a watch that starts at the compacted
// revision. All requests of a round go to one member, which the rule watch-idle-canceled requires.
class Compactor {
 public:
  Compactor(Run& run, std::size_t client_id)
      : run_(run),
        session_(run, client_id),
        requests_(run.history.prefix, client_id, run.options.seed) {}

  void run() {
    while (!run_.is_stopping) {
      session_.open_watch();
      create_watch(run_.history.prefix + "idle", false, 0);
      create_watch(run_.history.prefix, true, 0);
      if (const Rev target = choose_target(); target > run_.compacted && session_.is_watching()) {
        compact(target);
      }
      session_.switch_endpoint();
    }
  }

 private:
  void create_watch(const std::string& key, bool is_prefix, Rev start) {
    pb::WatchRequest request;
    pb::WatchCreateRequest& create = *request.mutable_create_request();
    create.set_key(key);
    create.set_range_end(is_prefix ? prefix_end(key) : "");
    create.set_start_revision(start);
    create.set_prev_kv(true);
    session_.send_watch(request);
  }

  // Receives watch responses for `time`. Returns the revision of their last event, or of their last
  // delete if `needs_delete` is true. Returns 0 if there is no such event.
  Rev receive_for(Duration time, bool needs_delete) {
    Rev chosen = 0;
    for (const Duration end = run_.now() + time; session_.is_watching() && run_.now() < end;) {
      const pb::WatchResponse* response = session_.receive_watch(end - run_.now());
      for (int i = 0; response != nullptr && i < response->events_size(); ++i) {
        const pb::Event& event = response->events(i);
        if (event.type() == pb::Event::DELETE || !needs_delete) {
          chosen = event.kv().mod_revision();
        }
      }
    }
    return chosen;
  }

  // Returns a revision that this stream and the watch clients have received, or 0.
  Rev choose_target() {
    const Rev target = receive_for(milliseconds(250), requests_.chance(75));
    for (int i = 0; i < 50 && run_.watched < target; ++i) {
      receive_for(milliseconds(2), false);
    }
    return run_.watched < target ? 0 : target;
  }

  // Compacts at `target`, and then watches and reads at `target` and at the revision before it.
  void compact(Rev target) {
    if (session_.compact(target).result != Result::ok) {
      return;
    }
    run_.compacted = target;
    // A server may notice that it has lost a watch's position only at the next event.
    session_.kv(requests_.put("idle"));
    create_watch(run_.history.prefix, true, target);
    create_watch(run_.history.prefix, true, target - 1);
    for (const Rev revision : {target, target - 1}) {
      pb::RequestOp read;
      read.mutable_request_range()->set_key(run_.history.prefix);
      read.mutable_request_range()->set_range_end(prefix_end(run_.history.prefix));
      read.mutable_request_range()->set_revision(revision);
      session_.kv(read);
    }
    receive_for(milliseconds(250), false);
  }

  Run& run_;
  Session session_;
  RequestGenerator requests_;
};

}  // namespace

void run_kv_client(Run& run, std::size_t client_id) {
  Session session(run, client_id);
  RequestGenerator requests(run.history.prefix, client_id, run.options.seed);
  while (!run.is_stopping) {
    requests.observe(session.kv(requests.next(run.latest_write, run.lease)).response);
    if (requests.between(0, 199) == 0) {
      session.switch_endpoint();
    }
    // The pauses limit the size of the history, and vary how the requests overlap.
    if (requests.chance(25)) {
      std::this_thread::sleep_for(milliseconds(requests.between(1, 15)));
    }
  }
}

// Keeps one lease alive for the whole run, and in each round grants another one, which it revokes
// or lets expire. The leases have keys of their own, which the KV clients do not overwrite.
void run_lease_client(Run& run, std::size_t client_id) {
  Session session(run, client_id);
  RequestGenerator requests(run.history.prefix, client_id, run.options.seed);
  const auto grant_with_keys = [&](const std::string& name) {
    const std::int64_t lease = session.grant(lease_ttl_seconds).id;
    if (lease != 0) {
      session.kv(requests.put(name + "y", lease));
      session.kv(requests.put(name + "x", lease));
    }
    return lease;
  };
  std::int64_t long_lease = 0;
  for (std::uint64_t round = 0; !run.is_stopping; ++round) {
    session.record_leader();
    if (long_lease == 0) {
      long_lease = grant_with_keys("held");
    } else if (const LeaseCall renewal = session.keep_alive(long_lease);
               renewal.result != Result::unknown && renewal.ttl_seconds <= 0) {
      long_lease = 0;
    }
    const std::int64_t lease = grant_with_keys(fmt::format("lease{}", round % lease_key_slots));
    run.lease = lease;
    std::this_thread::sleep_for(milliseconds(250));
    if (lease != 0 && requests.chance(50)) {
      session.keep_alive(lease);
    }
    if (lease != 0 && requests.chance(60)) {
      session.revoke(lease);
    }
    if (requests.chance(25)) {
      session.switch_endpoint();
    }
  }
  if (long_lease != 0) {
    session.revoke(long_lease);
  }
}

void run_compaction_client(Run& run, std::size_t client_id) { Compactor(run, client_id).run(); }

}  // namespace graftd::modelcheck
