#include "net/revert/plan.hpp"

#include "core/json_writer.hpp"
#include "net/legible/kubernetes.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <fnmatch.h>
#include <set>
#include <utility>

namespace graftd::revert {
namespace {

// The stages, except that an object is one stage after its last owner. The owners of an encrypted
// object are unknown, so it comes after all others.
constexpr std::size_t container_stage = 0;
constexpr std::size_t ordinary_stage = 1;
constexpr std::size_t encrypted_stage = 32;
constexpr std::size_t deletion_stage = 64;

bool contains(std::string_view key, std::string_view part) {
  return key.find(part) != std::string_view::npos;
}

// Returns "/registry/secrets/" or "/registry/example.com/widgets/" for a key of such a resource.
std::string resource_prefix(const std::string& key) {
  if (const std::size_t position = key.find("/secrets/"); position != std::string::npos) {
    return key.substr(0, position) + "/secrets/";
  }
  const std::size_t root = key.find('/', 1) + 1;
  const std::size_t end = key.find('/', root) + 1;
  return key.substr(0, contains(key.substr(root, end - root), ".") ? key.find('/', end) + 1 : end);
}

// The API server fails every list of a resource while it cannot decrypt one of its values. Key
// names can be reused, so a prefix that is still in use proves nothing, and this is a heuristic.
class RetiredKeys {
 public:
  explicit RetiredKeys(const Questions& questions) : questions_(questions) {}

  bool includes(const std::string& key, std::string_view value, bool is_secret) {
    const std::string wanted(legible::encryption_prefix(value));
    if (wanted.empty() && !is_secret) {
      return false;
    }
    const auto [verdict, is_new] = verdicts_.try_emplace({resource_prefix(key), wanted});
    if (is_new) {
      bool& is_retired = verdict->second = !wanted.empty();
      questions_.for_each_value(resource_prefix(key), [&](std::string_view live) {
        return is_retired = legible::encryption_prefix(live) != wanted;
      });
    }
    return verdict->second;
  }

 private:
  const Questions& questions_;
  std::map<std::pair<std::string, std::string>, bool> verdicts_;
};

// Returns why writing a past value could be harmful or futile, or an empty string.
std::string find_hazard(const Step& step,
                        const std::optional<legible::KubernetesObject>& object,
                        RetiredKeys& retired) {
  if (object && object->is_being_deleted && object->kind == "Namespace") {
    throw PlanError(fmt::format(
        "the namespace {} was already being deleted then, so Kubernetes would delete it again; "
        "choose an earlier moment with `graftd client history -diff {}`",
        escape_controls(object->name),
        escape_controls(step.key)));
  }
  if (object && object->is_being_deleted) {
    return "it was already being deleted";
  }
  if (retired.includes(step.key, step.past->value, object && object->kind == "Secret")) {
    return object ? "it is not encrypted, unlike all present Secrets"
                  : "no present value uses its encryption key";
  }
  return "";
}

// Kubernetes' garbage collector deletes an object whose owner is missing.
void place_after_owners(std::vector<Step>& steps,
                        const std::vector<std::optional<legible::KubernetesObject>>& objects) {
  std::map<std::string_view, const Step*> by_uid;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (objects[i] && !objects[i]->uid.empty()) {
      by_uid[objects[i]->uid] = &steps[i];
    }
  }
  for (bool has_moved = true; std::exchange(has_moved, false);) {
    for (std::size_t i = 0; i < steps.size(); ++i) {
      for (std::size_t j = 0; objects[i] && j < objects[i]->owner_uids.size(); ++j) {
        const auto owner = by_uid.find(objects[i]->owner_uids[j]);
        if (owner != by_uid.end() && steps[i].stage <= owner->second->stage &&
            owner->second->stage + 1 < encrypted_stage) {  // The limit ends a cycle.
          steps[i].stage = owner->second->stage + 1;
          has_moved = true;
        }
      }
    }
  }
}

std::size_t first_stage(const Step& step, const std::optional<legible::KubernetesObject>& object) {
  if (legible::encryption_prefix(step.past->value).empty()) {
    return object && (object->kind == "Namespace" || object->kind == "CustomResourceDefinition")
               ? container_stage
               : ordinary_stage;
  }
  const std::string resource = resource_prefix(step.key);
  return resource.ends_with("/namespaces/")                                    ? container_stage
         : resource.ends_with("/pods/")                                        ? encrypted_stage + 2
         : resource.ends_with("/replicasets/") || resource.ends_with("/jobs/") ? encrypted_stage + 1
                                                                               : encrypted_stage;
}

}  // namespace

std::vector<kv::KeyRange> Scope::ranges() const {
  std::vector<kv::KeyRange> all;
  for (const std::string& operand : operands) {
    const std::size_t end = match == Match::glob ? operand.find_first_of("*?[\\") : operand.size();
    all.push_back(match == Match::exact ? kv::single_key_range(operand)
                                        : kv::prefix_range(operand.substr(0, end)));
  }
  std::ranges::sort(all, {}, &kv::KeyRange::from);
  std::vector<kv::KeyRange> disjoint;
  for (const kv::KeyRange& range : all) {
    if (disjoint.empty() || !disjoint.back().contains(range.from)) {
      disjoint.push_back(range);
    }
  }
  return disjoint;
}

bool Scope::covers(const std::string& operand, std::string_view key) const {
  if (!name_space.empty() && !key.ends_with("/namespaces/" + name_space) &&
      !key.substr(0, key.rfind('/')).ends_with("/" + name_space)) {
    return false;
  }
  return match == Match::prefix  ? key.starts_with(operand)
         : match == Match::exact ? key == operand
                                 : key.find('\0') == std::string_view::npos &&
                                       fnmatch(operand.c_str(), std::string(key).c_str(), 0) == 0;
}

bool Scope::covers(std::string_view key) const {
  return std::ranges::any_of(operands, [&](const std::string& one) { return covers(one, key); });
}

std::string Plan::summary() const {
  const auto count = [&](std::string_view action) {
    return std::ranges::count(steps, action, &Step::action);
  };
  return fmt::format("{} to restore, {} to change, {} to delete, {} to skip",
                     count("restore"),
                     count("change"),
                     count("delete"),
                     count("skip"));
}

// A cluster-scoped resource can have the name of the namespace.
bool Planner::is_in_scope(const std::string& key, std::string_view value) {
  const auto object = scope_.name_space.empty() ? std::nullopt : legible::decode_object(value);
  if (object &&
      (object->kind == "Namespace" ? object->name : object->name_space) != scope_.name_space) {
    return false;
  }
  std::erase_if(unmatched_,
                [&](const std::string& operand) { return scope_.covers(operand, key); });
  return true;
}

void Planner::add_past(const std::string& key, Stored stored) {
  if (is_in_scope(key, stored.value)) {
    steps_[key].past = std::move(stored);
  }
}

// A key with a lease stands for a live client, such as the holder of a lock.
void Planner::add_present(const std::string& key, const Stored& stored) {
  if (!is_in_scope(key, stored.value) && !steps_.contains(key)) {
    return;
  }
  Step& step = steps_[key];
  step.mod_revision = stored.mod_revision;
  step.skipped = stored.lease != 0 && !scope_.with_leased ? "it has a lease" : "";
  // Deleting an object first could make its controller create it again.
  step.stage = legible::decode_object(stored.value) ? deletion_stage : ordinary_stage;
  if (scope_.only_deleted ||
      (step.past && step.past->value == stored.value && step.past->lease == stored.lease)) {
    steps_.erase(key);
  }
}

Plan Planner::finish(const Questions& questions) {
  if (!unmatched_.empty()) {
    const std::string operand = escape_controls(unmatched_.front());
    throw PlanError(
        !scope_.name_space.empty()
            ? fmt::format("no key below \"{}\" belongs to the namespace \"{}\", then or now",
                          operand,
                          escape_controls(scope_.name_space))
            : fmt::format("\"{}\" matches no key, then or now{}",
                          operand,
                          scope_.match == Scope::Match::glob ? "; a pattern must match a whole key"
                          : contains(operand, "*")           ? "; for a pattern, add -glob"
                                                             : ""));
  }
  Plan plan;
  std::vector<std::optional<legible::KubernetesObject>> objects;
  RetiredKeys retired(questions);
  std::map<std::uint64_t, bool> is_gone = {{0, false}};
  std::set<std::string> notes;
  for (auto& [key, planned] : std::exchange(steps_, {})) {
    Step& step = plan.steps.emplace_back(std::move(planned));
    step.key = key;
    const std::uint64_t lease = step.past ? step.past->lease : 0;
    const auto& object =
        objects.emplace_back(step.past ? legible::decode_object(step.past->value) : std::nullopt);
    if (!step.skipped.empty() || (lease != 0 && !scope_.with_leased)) {
      step.skipped = step.skipped.empty() ? "it had a lease" : step.skipped;
      notes.insert("-leased also reverts keys with a lease, which can give a lock two holders.");
    } else if (is_gone.contains(lease) ? is_gone[lease]
                                       : (is_gone[lease] = questions.is_lease_gone(lease))) {
      step.skipped = "its lease is gone";
    } else if (step.past && !scope_.is_forced &&
               !(step.skipped = find_hazard(step, object, retired)).empty()) {
      notes.insert(
          object && object->is_being_deleted
              ? "To restore objects that were being deleted, choose an earlier moment."
              : "A value that the API server cannot decrypt breaks every list of its kind. "
                "Use -force only if its encryption configuration still has that key.");
    } else if (object && !object->owner_uids.empty() && step.mod_revision == 0) {
      notes.insert(
          "Kubernetes deletes an object whose owner is missing, and controllers may create "
          "surplus Pods meanwhile. If you can, stop kube-controller-manager first.");
    }
    step.stage = step.past ? first_stage(step, object) : step.stage;
  }
  place_after_owners(plan.steps, objects);
  std::ranges::stable_sort(plan.steps, {}, &Step::stage);
  plan.notes.assign(notes.begin(), notes.end());
  return plan;
}

}  // namespace graftd::revert
