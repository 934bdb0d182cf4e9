#pragma once

#include "cmd/command_spec.hpp"

#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

namespace graftd {

// The four programs in one executable. Each takes the arguments after its own name, returns the
// exit code, and throws BadUsage for a wrong command line and any other exception, with a sentence
// for the user, when it cannot start.
int node_main(std::vector<std::string> arguments);
int client_main(std::vector<std::string> arguments);
int vizor_main(std::vector<std::string> arguments);
int chaos_main(std::vector<std::string> arguments);
// `graftd restore` and `graftd cert`.
int restore_main(std::vector<std::string> arguments);
int cert_main(std::vector<std::string> arguments);
int chaos_sim_main(std::vector<std::string> arguments);
int vizor_lessons_main(std::vector<std::string> arguments);

// `graftd completion SHELL`, what its scripts ask, and `graftd man [PAGE]`.
int completion_main(std::vector<std::string> arguments);
int candidates_main(const Manual& graftd, const std::vector<std::string>& words);
int man_main(const Manual& graftd, const std::vector<std::string>& arguments);

Manual node_manual();
Manual client_manual();
Manual vizor_manual();
Manual chaos_manual();
Manual restore_manual();
Manual cert_manual();
Manual chaos_sim_manual();
Manual vizor_lessons_manual();

// The command line or an environment variable is wrong: main prints the sentence and a hint, and
// exits with 2.
class BadUsage : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// " (set by GRAFTD_HEARTBEAT in the environment)" when a complaint is about a flag that nobody
// gave but the environment; else nothing.
std::string origin_in_environment(const std::string& complaint,
                                  const std::vector<std::string>& arguments);

// A variable of the environment that was meant for a flag of this program, and that nothing reads
// since its name is misspelt: GRAFTD_HADR. Says so in a sentence; empty when there is none, or when
// the flag is given or its own variable is set. `graftd` has all programs; it is asked only when a
// variable may belong to another one.
std::string misspelt_variable(const Manual& program,
                              const std::function<Manual()>& graftd,
                              const std::vector<std::string>& arguments);

}  // namespace graftd
