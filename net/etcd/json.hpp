#pragma once

#include "net/etcd/handler.hpp"
#include "net/http/message.hpp"

#include <string>
#include <string_view>
#include <variant>
#include <vector>

// Messages as etcd's JSON gateway has them.

namespace graftd {

// The documents of a body, which may be several behind each other; an empty one is {}. Or why not.
std::variant<std::vector<std::string>, std::string> split_json(std::string_view body);

// What is wrong; empty: it is read.
std::string read_json(std::string_view text, ProtoMessage& message);
std::string to_json(const ProtoMessage& message);

unsigned http_status_of(GrpcCode code);
// {"error":T,"message":T,"code":C}. etcd 3.6 has dropped "error", but Patroni 3 still reads it.
HttpResponse json_failure(const GrpcStatus& status);
// The same where a stream of messages was to come.
std::string stream_failure(const GrpcStatus& status);

}  // namespace graftd
