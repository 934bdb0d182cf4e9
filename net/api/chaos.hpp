#pragma once

#include "net/http/message.hpp"
#include "net/peers/link_faults.hpp"

#include <string>
#include <string_view>
#include <variant>

namespace graftd::api {

// The fault API of a node that was started with -chaos:
//
//   PUT    /chaos/links/{id}   begins a fault, or changes it in place
//   DELETE /chaos/links/{id}   ends it
//   DELETE /chaos              ends all
//   GET    /chaos              lists those in force: {"faults":[{"id":…,…,"counts":{…}}]}
//
// Another path below /chaos is 404.
bool is_chaos_path(std::string_view path);

// Answers what was asked of such a path.
http::Response handle_chaos(const http::Request& request, peers::LinkFaults& faults, Instant now);

// A fault that makes no sense, or is not ours to make; `why` is a sentence.
struct LinkFaultError {
  std::string message;
};

// {"peer":"node1","direction":"out","rpc":"append","delay_ns":…,"jitter_ns":…,"drop":0.1,
//  "duplicate":0.01,"reorder":0.05,"mode":"drop","ttl_ns":…,"seed":…}. Shares are from 0 to 1.
// "cut":true, or "mode":"drop" alone, lets nothing pass. Without "seed" chance starts from the
// fault's words, so that the same fault does the same again.
std::variant<peers::LinkFault, LinkFaultError> parse_link_fault(std::string_view json);

}  // namespace graftd::api
