#include "net/service/lease_pages.hpp"

#include "core/kv/response_size.hpp"
#include "net/clients/client_budget.hpp"

#include <utility>

namespace graftd::service {

namespace {

// One call of read_lease_pages(). The callback of the pending page owns it.
struct LeasePageReader : std::enable_shared_from_this<LeasePageReader> {
  void read_page() {
    auth_context->authorize_and_send(
        kv::Request(request),
        auth_context->authorizer().now() + timeout,
        auth::RequestOrigin(origin),
        [self = shared_from_this()](const replica::ClientResponse& result) {
          self->on_page(result);
        });
  }

  void on_page(const replica::ClientResponse& result) {
    const auto* page = std::get_if<kv::LeasesResponse>(&result.body);
    if (page == nullptr) {
      return done(result);
    }
    append(*page);
    if (!page->more) {
      replica::ClientResponse whole = result;
      whole.body = kv::LeasesResponse{.leases = std::move(leases), .revision = page->revision};
      return done(whole);
    }
    if (origin.account != nullptr) {
      net::ClientAccount& account = *origin.account;
      const std::size_t bytes = kv::approximate_read_bytes(result.body);
      // Readers that waited here would hold the memory for which they wait.
      if (!account.can_allocate(bytes)) {
        replica::ClientResponse refusal = result;
        refusal.body =
            kv::Error{kv::ErrorCode::busy, account.describe_refusal(net::Resource::memory)};
        return done(refusal);
      }
      charges.push_back(account.charge(net::Resource::memory, bytes));
    }
    origin.op_id.clear();
    origin.received_at = {};
    origin.purpose = auth::RequestPurpose::urgent_page;
    read_page();
  }

  // Adds the items of `page`, and moves the request past them.
  void append(const kv::LeasesResponse& page) {
    for (const kv::LeaseStatus& lease : page.leases) {
      if (leases.empty() || leases.back().id != lease.id) {
        leases.push_back(lease);
      } else {
        leases.back().keys.insert(leases.back().keys.end(), lease.keys.begin(), lease.keys.end());
      }
      request.after_lease = lease.id;
      if (!lease.keys.empty()) {
        request.after_key = lease.keys.back();
      }
    }
  }

  std::shared_ptr<auth::AuthContext> auth_context;
  kv::LeasesRequest request;
  Duration timeout{};
  auth::RequestOrigin origin;
  auth::ResponseCallback done;
  std::vector<kv::LeaseStatus> leases;
  std::vector<net::Charge> charges;
};

}  // namespace

void read_lease_pages(std::shared_ptr<auth::AuthContext> auth_context,
                      kv::LeasesRequest request,
                      Duration timeout,
                      auth::RequestOrigin origin,
                      auth::ResponseCallback done) {
  const auto reader = std::make_shared<LeasePageReader>();
  reader->auth_context = std::move(auth_context);
  reader->request = std::move(request);
  reader->timeout = timeout;
  reader->origin = std::move(origin);
  reader->done = std::move(done);
  reader->read_page();
}

}  // namespace graftd::service
