#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// What a container engine answers, read leniently: engines of many versions exist.

namespace graftd::viz::sources {

// "1.44" as numbers.
struct DockerVersion {
  std::uint32_t major = 0;
  std::uint32_t minor = 0;
  auto operator<=>(const DockerVersion&) const = default;
};

std::string to_string(const DockerVersion& version);

// The version of the API to ask with, or a sentence that says why there is none.
struct NegotiatedVersion {
  DockerVersion version;
  std::string error;
};

// From the answer to GET /version.
NegotiatedVersion negotiate_version(std::string_view response);

// Which containers are followed.
struct ContainerSelector {
  // As log-pilot has it: the label PREFIX.logs.NAME=stdout, or PREFIX_logs_NAME=stdout in the
  // environment.
  std::string label_prefix = "aliyun";
  bool all = false;
};

struct ListedContainer {
  std::string id;
  std::string name;
};

// Nothing when the answer is no list.
std::optional<std::vector<ListedContainer>> parse_container_list(std::string_view response);

struct InspectedContainer {
  std::string name;
  std::string topic;  // of the label; empty when the container is not selected by one
  std::string started_at;
  bool selected = false;
  bool tty = false;
  bool running = false;
};

// Nothing when the answer describes no container.
std::optional<InspectedContainer> parse_inspection(std::string_view response,
                                                   const ContainerSelector& selector);

// The sentence in {"message": "..."}; else the answer itself, shortened.
std::string parse_error_message(std::string_view response);

}  // namespace graftd::viz::sources
