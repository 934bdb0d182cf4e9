#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Parsers for the JSON responses of the Docker Engine API. They are lenient because they must work
// with many daemon versions.

namespace graftd::viz::sources {

// A Docker Engine API version, such as 1.44.
struct DockerVersion {
  std::uint32_t major = 0;
  std::uint32_t minor = 0;
  auto operator<=>(const DockerVersion&) const = default;
};

// Formats `version` as "MAJOR.MINOR", for example "1.44".
std::string to_string(const DockerVersion& version);

// Returns the highest API version that both vizor and the Docker daemon support, given the body of
// the daemon's response to GET /version. Returns an error message if the response is invalid or
// there is no common version.
std::expected<DockerVersion, std::string> negotiate_version(std::string_view response);

// Selects the containers whose logs vizor follows.
struct ContainerSelector {
  // A container is selected if it has the label PREFIX.logs.NAME=stdout or the environment variable
  // PREFIX_logs_NAME=stdout, where PREFIX is this value. This is the convention of the log-pilot
  // collector.
  std::string label_prefix = "aliyun";
  bool all = false;  // Select every container, regardless of labels.
};

// One container in the Docker daemon's response to GET /containers/json.
struct ListedContainer {
  std::string id;
  std::string name;  // The first name, without the leading '/'; may be empty.
};

// Parses the body of Docker's response to GET /containers/json, skipping entries without an ID.
// Returns nullopt if the body is not a JSON array.
std::optional<std::vector<ListedContainer>> parse_container_list(std::string_view response);

// The details that vizor needs from Docker's response to GET /containers/ID/json.
struct InspectedContainer {
  // The Compose service name (with "-N" for replica N > 1), or else the container name. Used as the
  // node name.
  std::string name;
  // The NAME in the PREFIX.logs.NAME label or variable; empty if the container has neither.
  std::string topic;
  std::string started_at;  // State.StartedAt, verbatim. Identifies one run of the container.
  bool selected = false;   // The container matches the ContainerSelector.
  bool tty = false;        // The container has a terminal, so its log is not framed.
  bool running = false;
};

// Parses the body of Docker's response to GET /containers/ID/json and evaluates `selector` against
// the container's labels and environment. Returns nullopt if the body lacks the Config or State
// object.
std::optional<InspectedContainer> parse_inspection(std::string_view response,
                                                   const ContainerSelector& selector);

// Returns the "message" field of a Docker error response, or the body itself if it is not a JSON
// object. The result is valid UTF-8, truncated to about 300 bytes.
std::string parse_error_message(std::string_view response);

}  // namespace graftd::viz::sources
