#pragma once

#include "cmd/chaos/cluster.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/units.hpp"

#include <optional>
#include <string>

namespace graftd::chaos {

// Injects process faults. A signal goes only to Node::local. The methods throw Error if the node
// has no such process, or if the signal cannot be sent. Not thread-safe.
class ProcessFaults {
 public:
  // The faults are reported to the vizor at `vizor_url` or, if that is empty, to the vizor that
  // receives the node's events. `host` and the streams of `output` must outlive this object.
  ProcessFaults(Host& host, std::string vizor_url, Output output);

  // Sends SIGKILL, and waits up to 5 seconds until the node has exited and released its ports.
  void kill(const Node& node);
  // Sends SIGSTOP. With a `duration`, blocks for that time and then resumes the node. Returns ok,
  // or interrupted if a signal ended the pause early.
  ExitCode pause(const Node& node, std::optional<Nanoseconds> duration);
  // Sends SIGCONT.
  void resume(const Node& node);

 private:
  void send_and_report(const Node& node, int signal_number, FaultEvent event);
  std::string vizor_url_for(const Node& node) const;

  Host& host_;
  std::string vizor_url_;
  Output output_;
};

// Asks the `graftd demo` whose web UI is at `demo_url` to start its node `name` again, and waits
// until that node responds. Throws Error if there is no such demo or the demo refuses.
void restart_demo_node(Host& host,
                       const std::string& demo_url,
                       const std::string& name,
                       const Output& output);

}  // namespace graftd::chaos
