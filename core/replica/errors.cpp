#include "core/replica/errors.hpp"

#include <string>

namespace graftd {

namespace {

std::string describe(Revision revision) {
  return revision == Revision{} ? "the requested revision"
                                : "revision " + std::to_string(revision.value);
}

}  // namespace

Refused compacted_error(Revision requested, const Revisions& store) {
  return {ErrorCode::compacted,
          describe(requested) +
              " has been compacted (oldest available: " + std::to_string(store.compacted.value) +
              "); read the keys again and continue from the revision of that read"};
}

Refused future_revision_error(Revision requested, const Revisions& store) {
  return {ErrorCode::not_yet,
          describe(requested) +
              " is in the future (current revision: " + std::to_string(store.revision.value) + ")"};
}

Refused command_error(Flaw flaw, const Revisions& store) {
  switch (flaw) {
    case Flaw::lease_missing:
      return {ErrorCode::not_found, "lease not found; nothing was written"};
    case Flaw::lease_taken:
      return {ErrorCode::conflict, "a lease with this ID already exists; nothing was written"};
    case Flaw::key_missing:
      return {ErrorCode::key_missing, "key not found; nothing was written"};
    case Flaw::not_yet:
      return future_revision_error({}, store);
    case Flaw::compacted:
      return compacted_error({}, store);
    case Flaw::forbidden:
      return {ErrorCode::forbidden,
              "the lease has keys that this user has no permission for; use a lease of your own"};
    case Flaw::too_many_keys:
    case Flaw::none:
      break;
  }
  return {ErrorCode::bad_request,
          "no more than " + std::to_string(erased_max) +
              " keys can be deleted at once, compared by a transaction or attached to one lease; "
              "nothing was written. Delete large ranges in batches, with a limit"};
}

Refused stale_auth_error() {
  return {
      ErrorCode::auth_changed,
      "users or roles changed while the request was in progress; it had no effect, so try again"};
}

}  // namespace graftd
