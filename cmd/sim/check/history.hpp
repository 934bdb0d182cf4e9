#pragma once

#include "cmd/sim/check/key_model.hpp"
#include "core/entry.hpp"
#include "core/kv/command.hpp"
#include "core/kv/request.hpp"
#include "viz/check/linearizability.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::sim {

// What all clients did and were told, and whether that can be true.
class ClientHistory {
 public:
  // Returns the operation's number.
  std::size_t record_invoke(kv::Request request);
  // Nothing: the connection broke.
  void record_return(std::size_t operation, const std::optional<kv::Response>& response);

  // A write in a session that was acknowledged was asked for again.
  void record_duplicate(std::size_t operation, const kv::Response& response);

  std::size_t size() const { return operations_.size(); }

  const kv::Request& request(std::size_t operation) const { return operations_[operation].request; }

  // `log`: all committed entries in order. Throws Broken.
  void check(const std::vector<Entry>& log) const;

 private:
  struct ClientOperation {
    kv::Request request;
    std::uint64_t invoked_at = 0;
    std::optional<std::uint64_t> returned_at;
    std::optional<kv::Response> response;
    std::vector<kv::Response> duplicate_responses;
  };

  // What an entry does, by a rule of its own: of the entries with one session key only the first
  // can have done something.
  struct LoggedCommand {
    kv::Command command;
    bool is_first = true;
    bool is_applied = true;  // its session, if it is in one, has not refused it
  };

  // Views into the log, or into what was asked.
  struct Write {
    std::string_view key;
    std::string_view value;
    bool operator==(const Write&) const = default;
    auto operator<=>(const Write&) const = default;
  };

  static std::vector<LoggedCommand> decode_log(const std::vector<Entry>& log);
  void check_response_against_log(const std::vector<LoggedCommand>& log,
                                  const KeyModel& model,
                                  const ClientOperation& operation) const;
  void check_txns(const std::vector<LoggedCommand>& log,
                  const std::vector<KeyModel::ApplyResult>& results) const;
  static void check_duplicate_responses(const ClientOperation& operation);
  void check_applied_once(const std::vector<LoggedCommand>& log) const;
  void check_rejected_not_applied(const std::map<Write, std::size_t>& written,
                                  const ClientOperation& operation) const;
  std::map<std::string, std::vector<viz::check::Operation>> operations_by_key() const;
  static void add_put(std::map<std::string, std::vector<viz::check::Operation>>& keys,
                      const ClientOperation& operation,
                      const kv::PutRequest& put);

  std::deque<ClientOperation> operations_;
  std::uint64_t time_ = 0;
};

}  // namespace graftd::sim
