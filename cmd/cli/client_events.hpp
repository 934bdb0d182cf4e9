#pragma once

#include "core/types.hpp"
#include "net/sinks/sinks.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace graftd::cli {

// Whether a write that was refused with this HTTP status was surely not carried out, and will not
// be. Of a proxy that did not pass on what a node said, only its own refusals say so.
bool is_definite_failure(unsigned status, bool from_node);

// Tells vizor what this client asks for and hears: from what all clients tell, vizor checks that
// reads and writes could have happened in one order. Nothing waits for vizor; what it does not
// take is counted.
class OperationReporter {
 public:
  // Tells nobody.
  OperationReporter() = default;
  // Throws std::runtime_error when that is no URL. `limits` for tests.
  explicit OperationReporter(const std::string& vizor_url, sinks::RunnerLimits limits = {});

  // `kind` is put, del or get. Returns the operation's name for returned(); 0 when nobody is told.
  std::uint64_t emit_invoke(std::string_view kind,
                            std::string_view key,
                            std::optional<std::string_view> value);
  // Nothing for operation 0. `status` is ok, missing, refused or unknown; refused: surely without
  // effect.
  void emit_return(std::uint64_t operation_id,
                   std::string_view status,
                   std::optional<std::string_view> value = {});

  // Waits until vizor has everything, but not longer. Returns how many events it has not got.
  std::uint64_t finish(Duration timeout);

 private:
  template <typename Event>
  void emit(const Event& payload);

  std::string client_name_;
  std::string clock_id_;
  std::uint64_t incarnation_ = 0;
  std::uint64_t last_seq_ = 0;
  std::uint64_t last_operation_id_ = 0;
  std::unique_ptr<sinks::Runner> sink_runner_;
};

}  // namespace graftd::cli
