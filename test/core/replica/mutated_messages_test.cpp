#include "core/kv/command.hpp"
#include "core/random.hpp"
#include "test/core/replica/server.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <map>

// Runs three replicas on a network that damages some of their messages. Such a cluster may return
// wrong results, but no member may stop, and each response must have the type that the APIs expect.

namespace graftd::replica {

namespace {

class DamagedCluster {
 public:
  explicit DamagedCluster(std::uint64_t seed)
      : random_(seed), damaged_kind_(seed % std::variant_size_v<raft::MessageBody>) {
    Configuration members;
    for (const char* name : {"n0", "n1", "n2"}) {
      members.members[{name}] = voter_at(std::string(name) + ":1");
    }
    Options options;
    options.seed = seed;
    options.snapshot_bytes_max = 300;
    options.trailing_logs = 1;
    for (const auto& [id, member] : members.members) {
      RecoveredState recovered = bootstrap(id, member);
      Entry& first = recovered.entries.front();
      first.payload = kv::encode_command(kv::ChangeConfiguration{members});
      first.log_hash = next_log_hash({}, first.term, first.payload);
      replicas_.try_emplace(id, make_identity(id.text), options, std::move(recovered), start_time);
    }
  }

  // One member at a time is cut off, which causes elections and snapshot transfers.
  void run() {
    for (int round = 0; round < 120; ++round) {
      elapsed_ += std::chrono::milliseconds(100);
      isolated_ = round % 12 == 0 ? NodeId{"n" + std::to_string(random_.below(4))} : isolated_;
      for (const auto& [id, replica] : replicas_) {
        inputs_.emplace_back(id, Tick{});
        requests_.push_back(make_request());
        inputs_.emplace_back(
            id,
            client_request(requests_.size(), requests_.back(), elapsed_ + std::chrono::seconds(1)));
      }
      for (int steps = 0; steps < 1000 && !inputs_.empty(); ++steps, inputs_.pop_front()) {
        step(inputs_.front().first, std::move(inputs_.front().second));
      }
    }
  }

 private:
  kv::Request make_request() {
    const std::string key = std::to_string(random_.below(3));
    const LeaseId lease{1 + random_.below(3)};
    const kv::Txn txn{{}, {kv::RangeOp{kv::prefix_range("")}, kv::PutOp{key, "v"}}, {}};
    const std::vector<kv::Request> requests = {
        kv::PutRequest{{{key, "v"}}},
        kv::DeleteRequest{key},
        kv::TxnRequest{txn},
        kv::TxnRequest{{{}, {kv::NestedTxn{{txn}}}, {}}},
        kv::TxnRequest{{{}, {kv::GrantLeaseOp{lease, std::chrono::seconds(1)}}, {}}},
        kv::RangeRequest{.range = kv::prefix_range(""), .revision = compacted_},
        kv::KeepAliveRequest{{lease}},
        kv::LeasesRequest{},
        kv::CompactRequest{},
        kv::OpenSessionRequest{"nonce"},
        kv::MembersRequest{},
        kv::MemberChangeRequest{kv::MemberChangeRequest::Action::add_learner, 9, {"http://h:1"}}};
    return requests[random_.below(requests.size())];
  }

  void step(const NodeId& id, Input input) {
    Replica& replica = replicas_.at(id);
    Effects out;
    replica.step(after_start(elapsed_), std::move(input), out);
    if (replica.needs_batch_end()) {
      replica.step(after_start(elapsed_), BatchEnd{}, out);
    }
    if (!out.write.empty()) {
      inputs_.emplace_back(id, raft::to_persisted(out.write));
    }
    if (out.snapshot_write) {
      inputs_.emplace_back(id, SnapshotWritten{});
    }
    for (const auto* messages : {&out.messages, &out.messages_after_persist}) {
      for (const raft::Message& message : *messages) {
        send(message);
      }
    }
    for (const ClientResponse& response : out.responses) {
      compacted_ = response.revisions.compacted;
      if (const auto* txn = std::get_if<kv::TxnResponse>(&response.body)) {
        const kv::Txn& sent = std::get<kv::TxnRequest>(requests_.at(response.id.value - 1)).txn;
        REQUIRE(txn->result.results.size() == (txn->result.succeeded ? sent.then_ops.size() : 0));
      }
    }
  }

  void send(const raft::Message& message) {
    std::string bytes;
    raft::encode_message(message, bytes);
    if (message.body.index() == damaged_kind_ && random_.below(3) == 0) {
      bytes[random_.below(bytes.size())] ^= static_cast<char>(1U << random_.below(8));
    }
    auto received = raft::decode_message(bytes, message.from, message.to);
    if (received && replicas_.contains(message.to) && message.to != isolated_ &&
        message.from != isolated_) {
      received->term = message.term;  // Constant elections would leave little else to test.
      inputs_.emplace_back(message.to, raft::ReceivedMessage{*received, {42}});
    }
  }

  Random random_;
  std::size_t damaged_kind_;
  Duration elapsed_{};
  NodeId isolated_;
  Revision compacted_;
  std::map<NodeId, Replica> replicas_;
  std::deque<std::pair<NodeId, Input>> inputs_;
  std::vector<kv::Request> requests_;
};

}  // namespace

TEST_CASE("damaged messages stop no member") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    DamagedCluster(seed).run();
  }
}

}  // namespace graftd::replica
