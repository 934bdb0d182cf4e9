#pragma once

#include "net/clients/activity.hpp"
#include "net/clients/client_budget.hpp"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace graftd::net {

// Measures one HTTP request or gRPC call for the Activity of its server. The transport creates the
// meter and reports the messages, and the handler says what the request does. The request ends when
// the meter is destroyed: the response has been sent, and no work for it remains.
//
// Its time begins when its message is complete, so a slow upload does not count. Time that belongs
// to no other Stage counts as Stage::queue.
//
// Use it only on the connection's thread. Any thread may destroy it.
class RequestMeter {
 public:
  // `account` is the client's connection. If it is null, the meter reports nothing.
  explicit RequestMeter(std::shared_ptr<ClientAccount> account = {});
  ~RequestMeter();
  RequestMeter(const RequestMeter&) = delete;
  RequestMeter& operator=(const RequestMeter&) = delete;

  // Returns the record, in which the caller sets the client, the method, the status and the kind.
  RequestRecord& record() { return record_; }

  // Records the range [from, to) that the request uses, unless it has one. Long keys are cut.
  void set_range(std::string_view from, const std::optional<std::string>& to, bool is_one_key);

  // Count a complete request message, or a part of the response.
  void on_received(std::size_t bytes);
  void on_sent(std::size_t bytes);

  // Counts an error that the client receives; see Activity::add_error(). A stream can have many.
  void on_error(const ClientError& error) const;

  // Makes on_error() do nothing, because the coming error is a normal outcome or has been counted.
  void ignore_errors() { counts_errors_ = false; }

  // Mark the start and the end of each request to the replica, with the stages that it reports.
  void on_submitted();
  void on_answered(const StageTimes& stages);

 private:
  void report_stream();

  const std::shared_ptr<ClientAccount> account_;
  RequestRecord record_;
  bool counts_errors_ = true;
  std::optional<Instant> started_at_;
  std::optional<Instant> answered_at_;  // Set while no request to the replica is pending.
  // What the Activity has counted of a stream, and when.
  Load reported_;
  Instant reported_at_;
};

}  // namespace graftd::net
