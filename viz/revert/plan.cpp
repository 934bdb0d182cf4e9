#include "viz/revert/plan.hpp"

#include "core/json_writer.hpp"
#include "viz/values/kubernetes.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <fnmatch.h>
#include <set>
#include <utility>

namespace graftd::viz::revert {
namespace {

// The stages, except that an object is one stage after its last owner. The owners of an encrypted
// object are unknown, so it comes after all others.
constexpr std::size_t container_stage = 0;
constexpr std::size_t ordinary_stage = 1;
constexpr std::size_t encrypted_stage = 32;
constexpr std::size_t deletion_stage = 64;

// The past value of each step, if it is a Kubernetes object.
using Objects = std::vector<std::optional<values::KubernetesObject>>;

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
    const std::string wanted(values::encryption_prefix(value));
    if (wanted.empty() && !is_secret) {
      return false;
    }
    const auto [verdict, is_new] = verdicts_.try_emplace({resource_prefix(key), wanted});
    if (is_new) {
      bool& is_retired = verdict->second = !wanted.empty();
      questions_.for_each_value(resource_prefix(key), [&](std::string_view live) {
        return is_retired = values::encryption_prefix(live) != wanted;
      });
    }
    return verdict->second;
  }

 private:
  const Questions& questions_;
  std::map<std::pair<std::string, std::string>, bool> verdicts_;
};

bool is_terminating_namespace(const std::optional<values::KubernetesObject>& object) {
  return object && object->is_being_deleted && object->kind == "Namespace";
}

const std::string& namespace_of(const values::KubernetesObject& object) {
  return object.kind == "Namespace" ? object.name : object.name_space;
}

// Returns the namespace in a key such as "/registry/pods/NAMESPACE/web".
std::string_view parent_segment(std::string_view key) {
  key = key.substr(0, key.rfind('/'));
  return key.substr(key.rfind('/') + 1);
}

// Skips the objects that Kubernetes would delete again, or could not read.
void skip_hazards(Plan& plan,
                  const Objects& objects,
                  const Questions& questions,
                  std::set<std::string> doomed) {
  for (const auto& object : objects) {
    if (is_terminating_namespace(object)) {
      doomed.insert(object->name);
    }
  }
  RetiredKeys retired(questions);
  for (std::size_t i = 0; i < objects.size(); ++i) {
    Step& step = plan.steps[i];
    const auto& object = objects[i];
    if (!step.past || !step.skipped.empty()) {
      continue;
    }
    const bool is_doomed =
        doomed.contains(object ? namespace_of(*object) : std::string(parent_segment(step.key)));
    if (is_doomed || (object && object->is_being_deleted)) {
      step.skipped =
          is_doomed ? "the namespace is or was being deleted" : "it was already being deleted";
      plan.notes.insert(
          "To undo a deletion, choose a moment before it began, which `history -diff` shows, and "
          "do not pass -deleted while it is in progress.");
      plan.is_incomplete |= is_doomed;
    } else if (retired.includes(step.key, step.past->value, object && object->kind == "Secret")) {
      step.skipped = object ? "it is not encrypted, unlike all present Secrets"
                            : "no present value uses its encryption key";
      plan.notes.insert(
          "A value that the API server cannot decrypt breaks every list of its kind. "
          "Use -force only if its encryption configuration still has that key.");
      plan.is_incomplete = true;
    }
  }
}

// Kubernetes' garbage collector deletes an object whose owner is missing.
void place_after_owners(std::vector<Step>& steps, const Objects& objects) {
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

std::size_t first_stage(const Step& step, const std::optional<values::KubernetesObject>& object) {
  // Controllers create these two as soon as they see a namespace.
  if (step.key.ends_with("/kube-root-ca.crt") ||
      (contains(step.key, "/serviceaccounts/") && step.key.ends_with("/default"))) {
    return container_stage;
  }
  if (values::encryption_prefix(step.past->value).empty()) {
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
      parent_segment(key) != name_space) {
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

// A cluster-scoped resource can have the name of the namespace. Events have leases, and would only
// fill the preview.
bool Planner::is_in_scope(const std::string& key, std::string_view value) {
  const auto object = scope_.name_space.empty() ? std::nullopt : values::decode_object(value);
  if (object && (namespace_of(*object) != scope_.name_space ||
                 (object->kind == "Event" && !scope_.with_leased))) {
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
  const std::optional<values::KubernetesObject> object = values::decode_object(stored.value);
  step.stage = object ? deletion_stage : ordinary_stage;
  if (scope_.only_deleted ||
      (step.past && step.past->value == stored.value && step.past->lease == stored.lease)) {
    steps_.erase(key);
    if (is_terminating_namespace(object)) {
      terminating_.insert(object->name);
    }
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
            : fmt::format(
                  "\"{}\" matches no key, then or now{}",
                  operand,
                  scope_.match == Scope::Match::glob ? "; a pattern must match a whole key"
                  : contains(operand, "*")
                      ? "; for a pattern, add -glob"
                      : "; correct it, or leave it out if an earlier revert has deleted its keys"));
  }
  Plan plan;
  Objects objects;
  std::map<std::uint64_t, bool> is_gone = {{0, false}};
  for (auto& [key, planned] : std::exchange(steps_, {})) {
    Step& step = plan.steps.emplace_back(std::move(planned));
    step.key = key;
    objects.push_back(step.past ? values::decode_object(step.past->value) : std::nullopt);
    step.stage = step.past ? first_stage(step, objects.back()) : step.stage;
    const std::uint64_t lease = step.past ? step.past->lease : 0;
    if (!step.skipped.empty() || (lease != 0 && !scope_.with_leased)) {
      step.skipped = step.skipped.empty() ? "it had a lease" : step.skipped;
      plan.notes.insert(
          "-leased also reverts keys with a lease, which can give a lock two holders.");
    } else if (is_gone.contains(lease) ? is_gone[lease]
                                       : (is_gone[lease] = questions.is_lease_gone(lease))) {
      step.skipped = "its lease is gone";
    } else if (objects.back() && !objects.back()->owner_uids.empty() && step.mod_revision == 0) {
      plan.notes.insert(
          "Kubernetes deletes an object whose owner is missing, and controllers may "
          "create surplus Pods meanwhile. If you can, stop kube-controller-manager first.");
    }
  }
  if (!scope_.is_forced) {
    skip_hazards(plan, objects, questions, terminating_);
  }
  place_after_owners(plan.steps, objects);
  std::ranges::stable_sort(plan.steps, {}, &Step::stage);
  return plan;
}

}  // namespace graftd::viz::revert
