#pragma once

#include "cmd/modelcheck/grpc_client.hpp"
#include "cmd/modelcheck/history.hpp"
#include "cmd/modelcheck/workload.hpp"

#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>

namespace graftd::modelcheck {

// The state that the clients of one run share.
struct Run {
  explicit Run(const WorkloadOptions& workload_options) : options(workload_options) {}

  // Returns the time since the start of the run.
  Duration now() const;

  const WorkloadOptions& options;
  const std::chrono::steady_clock::time_point start = std::chrono::steady_clock::now();

  // `prefix` and `base_revision` are constant once the clients have started.
  History history;
  std::map<std::string, std::size_t> errors;
  std::mutex mutex;  // guards `errors` and the containers of `history`

  std::atomic<std::size_t> recorded_bytes = 0;  // the encoded size of the recorded messages
  std::atomic<Rev> latest_write = 0;            // the highest acknowledged revision
  std::atomic<Rev> watched = 0;  // watches on the whole prefix delivered everything up to here
  std::atomic<Rev> compacted = 0;
  std::atomic<std::int64_t> lease = 0;  // a recent lease, which may have ended
  std::atomic<bool> is_stopping = false;
  std::atomic<Rev> final_revision = 0;  // set when the last write is done; -1 if it failed
};

// Raises `value` to `minimum` if it is lower.
void raise_to(std::atomic<Rev>& value, Rev minimum);

// One client's connection to one endpoint at a time. It records every call in the run's history.
// After a failure it drops the connection, and the next call goes to the next endpoint. Not
// thread-safe.
class Session {
 public:
  Session(Run& run, std::size_t first_endpoint) : run_(run), endpoint_(first_endpoint) {}

  ~Session() { close_watch(); }

  // Closes the watch stream and the connection, and selects the next endpoint. Does nothing if a
  // failure has just done so.
  void switch_endpoint();

  // Each function sends one request and waits for the response for up to two seconds.
  KvCall kv(const pb::RequestOp& request);
  CompactCall compact(Rev revision);
  LeaseCall grant(std::int64_t ttl_seconds);
  LeaseCall keep_alive(std::int64_t lease);
  LeaseCall revoke(std::int64_t lease);

  // Like kv(), but not recorded. For requests outside the checked prefix.
  KvCall unrecorded_kv(const pb::RequestOp& request);

  // Opens the session's watch stream. The stream stays open until close_watch() or a failure.
  void open_watch();

  bool is_watching() const { return watch_.has_value(); }

  // Does nothing if the stream is closed.
  void send_watch(const pb::WatchRequest& request);

  // Returns the next response, which stays valid until the next call on this session. Returns null
  // after the timeout or if the stream is closed.
  const pb::WatchResponse* receive_watch(Duration timeout);

  // See WatchStream::overdue_revision for the argument.
  void close_watch(Rev overdue_revision = 0);

 private:
  std::string endpoint_name() const;
  GrpcClient& connection();
  void count_error(const std::string& message);
  void fail(const std::string& message);

  // Fills in `call`. Defined and used only in session.cpp.
  template <class Response>
  void invoke(Call& call,
              const char* method,
              const google::protobuf::Message& request,
              Response& response);

  LeaseCall record(LeaseCall call);

  Run& run_;
  std::size_t endpoint_;
  std::optional<GrpcClient> client_;
  std::optional<GrpcClient::StreamId> watch_;
  WatchStream stream_;
};

}  // namespace graftd::modelcheck
