#include "viz/server/sources/docker_responses.hpp"

#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "viz/json_value.hpp"

#include <boost/json/array.hpp>
#include <boost/json/monotonic_resource.hpp>
#include <fmt/format.h>

#include <algorithm>

namespace graftd::viz::sources {
namespace {

namespace json = boost::json;

// The range of Docker Engine API versions that vizor supports.
constexpr DockerVersion version_min = {.major = 1, .minor = 24};
constexpr DockerVersion version_max = {.major = 1, .minor = 52};
constexpr std::size_t message_bytes_max = 300;

std::optional<DockerVersion> parse_version(std::string_view text) {
  const auto major = take_number<std::uint32_t>(text);
  if (!major || !text.starts_with('.')) {
    return std::nullopt;
  }
  const auto minor = parse_number<std::uint32_t>(text.substr(1));
  return minor ? std::optional(DockerVersion{*major, *minor}) : std::nullopt;
}

std::string strip_leading_slash(std::string_view name) {
  return std::string(name.starts_with('/') ? name.substr(1) : name);
}

// Returns NAME for a key such as "aliyun.logs.NAME", and "" for other keys, including
// "aliyun.logs.NAME.tags".
std::string topic_from_key(std::string_view key, std::string_view key_prefix) {
  if (!key.starts_with(key_prefix)) {
    return {};
  }
  const std::string_view name = key.substr(key_prefix.size());
  return name.contains('.') ? std::string() : std::string(name);
}

std::string topic_from_labels(const json::object& labels, const std::string& label_prefix) {
  for (const auto& [key, value] : labels) {
    std::string topic = topic_from_key({key.data(), key.size()}, label_prefix + ".logs.");
    if (!topic.empty() && value.is_string() && value.get_string() == "stdout") {
      return topic;
    }
  }
  return {};
}

// In the names of environment variables, '_' stands for the '.' of a label.
std::string topic_from_environment(const json::array& variables, const std::string& label_prefix) {
  for (const json::value& value : variables) {
    if (!value.is_string()) {
      continue;
    }
    std::string text(value.get_string().data(), value.get_string().size());
    const std::size_t equals = text.find('=');
    if (equals == std::string::npos || text.substr(equals + 1) != "stdout") {
      continue;
    }
    text.resize(equals);
    std::replace(text.begin(), text.end(), '_', '.');
    std::string topic = topic_from_key(text, label_prefix + ".logs.");
    if (!topic.empty()) {
      return topic;
    }
  }
  return {};
}

// Compose names a container "project-service-1", but users know it as "service".
std::string container_display_name(const json::object& root, const json::object* labels) {
  if (labels != nullptr) {
    const std::string_view service = get_string(*labels, "com.docker.compose.service");
    const std::string_view number = get_string(*labels, "com.docker.compose.container-number");
    if (!service.empty()) {
      return std::string(service) +
             (number.empty() || number == "1" ? "" : "-" + std::string(number));
    }
  }
  return strip_leading_slash(get_string(root, "Name"));
}

}  // namespace

std::string to_string(const DockerVersion& version) {
  return fmt::format("{}.{}", version.major, version.minor);
}

std::expected<DockerVersion, std::string> negotiate_version(std::string_view response) {
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(response, &storage);
  const json::object* root = value ? value->if_object() : nullptr;
  const std::optional<DockerVersion> daemon_max =
      root == nullptr ? std::nullopt : parse_version(get_string(*root, "ApiVersion"));
  if (!daemon_max) {
    return std::unexpected("its response to /version has no ApiVersion");
  }
  const DockerVersion daemon_min =
      parse_version(get_string(*root, "MinAPIVersion")).value_or(DockerVersion{});
  const DockerVersion chosen = std::min(version_max, *daemon_max);
  if (chosen < version_min) {
    return std::unexpected(fmt::format(
        "it supports API versions up to {}, but vizor requires at least {}; use a newer engine",
        to_string(*daemon_max),
        to_string(version_min)));
  }
  if (chosen < daemon_min) {
    return std::unexpected(fmt::format(
        "it requires at least API version {}, but vizor supports only up to {}; use a newer graftd",
        to_string(daemon_min),
        to_string(version_max)));
  }
  return chosen;
}

std::optional<std::vector<ListedContainer>> parse_container_list(std::string_view response) {
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(response, &storage);
  if (!value || !value->is_array()) {
    return std::nullopt;
  }
  std::vector<ListedContainer> containers;
  for (const json::value& item : value->get_array()) {
    const json::object* object = item.if_object();
    if (object == nullptr || get_string(*object, "Id").empty()) {
      continue;
    }
    ListedContainer container{.id = std::string(get_string(*object, "Id")), .name = {}};
    const json::value* names = find_field(*object, "Names");
    if (names != nullptr && names->is_array() && !names->get_array().empty()) {
      container.name = strip_leading_slash(scalar_to_string(&names->get_array().front()));
    }
    containers.push_back(std::move(container));
  }
  return containers;
}

std::optional<InspectedContainer> parse_inspection(std::string_view response,
                                                   const ContainerSelector& selector) {
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(response, &storage);
  const json::object* root = value ? value->if_object() : nullptr;
  const json::object* config = root == nullptr ? nullptr : find_object(*root, "Config");
  const json::object* state = root == nullptr ? nullptr : find_object(*root, "State");
  if (config == nullptr || state == nullptr) {
    return std::nullopt;
  }
  const json::object* labels = find_object(*config, "Labels");
  InspectedContainer container;
  container.name = container_display_name(*root, labels);
  container.tty = get_bool(*config, "Tty");
  container.running = get_bool(*state, "Running");
  container.started_at = get_string(*state, "StartedAt");
  if (labels != nullptr) {
    container.topic = topic_from_labels(*labels, selector.label_prefix);
  }
  const json::value* variables = find_field(*config, "Env");
  if (container.topic.empty() && variables != nullptr && variables->is_array()) {
    container.topic = topic_from_environment(variables->get_array(), selector.label_prefix);
  }
  container.selected = selector.all || !container.topic.empty();
  return container;
}

std::string parse_error_message(std::string_view response) {
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(response, &storage);
  const json::object* root = value ? value->if_object() : nullptr;
  const std::string_view message = root == nullptr ? response : get_string(*root, "message");
  return to_valid_utf8(truncate_utf8(message, message_bytes_max));
}

}  // namespace graftd::viz::sources
