#pragma once

#include <functional>
#include <string>
#include <thread>

namespace graftd::net {

// Starts a thread that runs `body` with all signals blocked. Signals therefore reach the thread
// that waits for them, and a write to a closed pipe fails with EPIPE instead of ending the process.
// A child process inherits the mask, so code that forks on this thread must reset it in the child.
//
// `name` appears in `top -H` and `perf`; Linux ignores a name of more than 15 characters. Throws
// std::system_error if the thread cannot be created.
std::thread start_background_thread(std::string name, std::function<void()> body);

}  // namespace graftd::net
