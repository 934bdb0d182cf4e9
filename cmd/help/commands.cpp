#include "cmd/help/completion.hpp"
#include "cmd/help/man_page.hpp"
#include "cmd/subcommands.hpp"

#include <iostream>

namespace graftd {

int completion_main(std::vector<std::string> arguments) {
  std::cout << completion_script(arguments.size() == 1 ? arguments.front() : "");
  return 0;
}

int candidates_main(const Manual& graftd, const std::vector<std::string>& words) {
  std::cout << candidate_lines(candidates(graftd, words));
  return 0;
}

int man_main(const Manual& graftd, const std::vector<std::string>& arguments) {
  const Manual* program =
      program_of_page(graftd, arguments.empty() ? graftd.name : arguments.front());
  if (program == nullptr || arguments.size() > 1) {
    throw BadUsage(
        "expected one of the pages graftd, graftd-node, graftd-client, graftd-vizor, graftd-cert "
        "or graftd-chaos: graftd man graftd-node");
  }
  std::cout << man_page(graftd, *program, date_of_pages());
  return 0;
}

}  // namespace graftd
