#pragma once

#include <functional>
#include <thread>

namespace boost::asio {
class execution_context;
}

namespace graftd {

// A handshake computes for about a millisecond, which no loop can spare a thousand times a second.
// So a loop that shakes hands has a thread for it, which ends with the loop. What is urgent waits
// behind no crowd of others. There is one piece of work for a connection at a time, so their limits
// are this one's.
void work_beside(boost::asio::execution_context& loop, bool is_urgent, std::function<void()> work);

// No signal is delivered to it.
std::thread start_deaf_thread(const char* name, std::function<void()> run);

}  // namespace graftd
