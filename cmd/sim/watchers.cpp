#include "cmd/sim/clients.hpp"

#include <utility>

// Clients that watch keys: whoever tells them, and whatever happens to it, they go on behind what
// they have seen. The checker holds each answer against the log (KeyModel).

namespace graftd::sim {

KeyRange Clients::draw_watched() {
  const std::string key = "t" + std::to_string(chance_.below(5));
  switch (chance_.below(3)) {
    case 0:
      return only(key);
    case 1:
      return beginning_with("t");
    default:
      return {"t1", "t" + std::to_string(chance_.below(5))};
  }
}

// Mostly at once; a slow one comes back when much has happened.
void Clients::watch(WatchRequest from) {
  const Duration pause = chance_.happens(100'000) ? 20 * plan_.think_max : Duration(1);
  schedule_.after(chance_.time(Duration(0), pause), [this, from = std::move(from)]() mutable {
    if (stopped_) {
      return;
    }
    Node& node = *nodes_[chance_.below(nodes_.size())];
    if (!node.running()) {
      schedule_.after(plan_.think_max,
                      [this, from = std::move(from)]() mutable { watch(std::move(from)); });
      return;
    }
    from.with_before = chance_.happens(500'000);
    from.at_once = chance_.happens(100'000);
    const std::size_t operation = history_.called(from);
    Request request = from;
    desk_.ask(
        node,
        std::move(request),
        chance_.time(plan_.timeout_min, plan_.timeout_max),
        [this, operation, from = std::move(from)](const std::optional<Outcome>& outcome) mutable {
          count(outcome);
          history_.returned(operation, outcome);
          see(std::move(from), outcome);
        });
  });
}

void Clients::see(WatchRequest from, const std::optional<Outcome>& outcome) {
  const auto* watched = outcome ? std::get_if<Watched>(&*outcome) : nullptr;
  const auto* refused = outcome ? std::get_if<Refused>(&*outcome) : nullptr;
  if (watched != nullptr) {
    from.from = watched->told.next;
  } else if (refused != nullptr && refused->code == ErrorCode::compacted) {
    from.from = {};
  }
  watch(std::move(from));
}

}  // namespace graftd::sim
