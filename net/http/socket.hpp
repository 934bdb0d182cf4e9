#pragma once

#include "net/tls/socket.hpp"

#include <boost/asio/basic_socket_acceptor.hpp>
#include <boost/asio/basic_stream_socket.hpp>
#include <boost/asio/basic_waitable_timer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <chrono>
#include <cstddef>

namespace graftd::http {

// The executor of the server's sockets and timers. Naming io_context's concrete executor avoids the
// indirect call and reference count that Asio's default executor adds to each operation.
using Executor = boost::asio::io_context::executor_type;
// A TCP connection, with or without TLS, that runs on an io_context.
using Socket = tls::Socket<Executor>;
// A listening TCP socket that runs on an io_context.
using Acceptor = boost::asio::basic_socket_acceptor<boost::asio::ip::tcp, Executor>;
// Roughly the most output that the kernel holds for a client that does not read.
inline constexpr std::size_t kernel_unsent_bytes_max = 128 << 10;
using SteadyClock = std::chrono::steady_clock;
// A monotonic timer that runs on an io_context.
using Timer =
    boost::asio::basic_waitable_timer<SteadyClock, boost::asio::wait_traits<SteadyClock>, Executor>;

}  // namespace graftd::http
