#pragma once

#include <boost/system/error_code.hpp>

#include <chrono>
#include <expected>
#include <netdb.h>

// Socket operations that block the calling thread until a deadline, for clients without an event
// loop.

namespace graftd::net {

// Waits for one of the poll(2) `events` on `socket`. Returns false at the deadline. Also returns
// true after an error, which the next operation on the socket reports.
bool wait_for_socket(int socket, short events, std::chrono::steady_clock::time_point deadline);

// Connects to one address of a getaddrinfo(3) list, as Connector does. Returns a non-blocking
// socket with TCP_NODELAY, which the caller must close, or an errno value
// (ETIMEDOUT at the deadline).
std::expected<int, boost::system::error_code> connect_tcp(
    const addrinfo* addresses, std::chrono::steady_clock::time_point deadline);

}  // namespace graftd::net
