#include "net/auth/auth_context.hpp"

#include "net/auth/auth_edits.hpp"
#include "net/auth/auth_operations.hpp"
#include "net/auth/password_hash.hpp"
#include "test/net/auth/node.hpp"

#include <doctest/doctest.h>

#include <set>

// Tests authentication and authorization of requests against a real single-node replica.

using namespace graftd::auth;
using namespace graftd;
using namespace graftd::test;
using namespace std::chrono_literals;

namespace {

Credentials with_certificate(const std::string& name, bool is_member = false) {
  return {.remote_address = "h:9",
          .certificate = std::make_shared<net::PeerIdentity>(net::PeerIdentity{name, is_member})};
}

Credentials with_token(const std::string& token) { return {.authorization = "Bearer " + token}; }

// Returns an auth state with two users: the administrator "ann", and "till", who may write shop/
// and read config/. The token "1.secret" belongs to till and expires after one hour.
AuthState sample_auth_state() {
  static const std::string hash = net::sha256("secret");
  const Permissions permissions{
      {{kv::prefix_range("shop/"), true, true}, {kv::prefix_range("config/"), true}}};
  return {.auth_enabled = true,
          .roles = {{"shop", permissions}},
          .users = {{"ann", {{"admin"}}}, {"till", {{"shop"}}}},
          .tokens = {{"1", {"till", hash, replica::after_start(1h).wall}}}};
}

kv::Request txn_with(kv::Operation operation) {
  return kv::TxnRequest{{.then_ops = {std::move(operation)}}};
}

bool has_error(const kv::Response& response, kv::ErrorCode code) {
  return std::holds_alternative<kv::Error>(response) && std::get<kv::Error>(response).code == code;
}

bool is_ok(const kv::Response& response) { return !std::holds_alternative<kv::Error>(response); }

// A node that requires TLS. It has committed sample_auth_state(), but its authorizer is recovering
// and has no users yet.
struct AuthFixture : AuthNode {
  AuthFixture() : AuthNode(TlsMode::required, {}, false) {
    commit_elsewhere(sample_auth_state());
    auth_service.update_state(AuthSource::own_log, {});
  }

  // Creates a node without TLS and without users.
  explicit AuthFixture(const AccessRules& rules) : AuthNode(TlsMode::disabled, rules) {}

  // Commits `state` without notifying the auth service, whose cached state is then stale, as on a
  // node that was partitioned or has just started.
  void commit_elsewhere(const AuthState& state) {
    submit_directly(kv::GetAuthRequest{}, [&](const replica::ClientResponse& read) {
      const Revision revision = std::get<kv::GetResponse>(read.body).mod_revision.next();
      submit_directly(kv::SetAuthRequest{{revision, encode_auth_state(state)}},
                      [](const replica::ClientResponse& written) { CHECK(is_ok(written.body)); });
    });
    run_pending();
  }

  // Authenticates a client, stores the outcome in `auth_outcome`, and returns the context.
  std::shared_ptr<AuthContext> authenticate(const Credentials& credentials,
                                            RequiredPermission required) {
    auto context = std::make_shared<AuthContext>(authorizer, credentials, required, "a test");
    bool finished = false;
    context->authenticate([&](const AuthOutcome& result) {
      auth_outcome = result;
      finished = true;
    });
    run_until([&] { return finished; });
    return context;
  }

  // Authenticates a client and submits `request` for it. Returns the response or the auth error.
  kv::Response submit(const Credentials& credentials,
                      kv::Request request,
                      RequiredPermission required = RequiredPermission::keys) {
    const auto context = authenticate(credentials, required);
    if (!auth_outcome) {
      return auth_outcome.error();
    }
    std::optional<kv::Response> response;
    context->authorize_and_send(
        std::move(request), far_deadline, {}, [&](const replica::ClientResponse& client_response) {
          response = client_response.body;
        });
    run_until([&] { return response.has_value(); });
    return *response;
  }

  // Returns an auth operation by the administrator ann. An error in it fails the test.
  AuthOperation admin_operation() {
    return {authenticate(with_certificate("ann"), RequiredPermission::admin),
            far_deadline,
            [](const kv::Response&) { FAIL("the auth state update failed"); }};
  }

  // Commits a state in which the token "1.secret" comes from a login.
  void commit_login_token() {
    AuthState state = sample_auth_state();
    state.tokens["1"].from_login = true;
    commit_elsewhere(state);
  }

  // Opens a stream with the token "1.secret". `is_stream_ended` becomes true when it is revoked.
  std::shared_ptr<AuthContext> open_stream() {
    auto stream = authenticate(with_token("1.secret"), RequiredPermission::keys);
    REQUIRE(auth_outcome);
    stream->on_access_revoked([this](const kv::Error&) { is_stream_ended = true; });
    return stream;
  }

  void advance(Duration duration) {
    elapsed += duration;
    authorizer.on_tick();
    run_pending();
  }

  void edit_as_admin(const StateEdit& edit) {
    update_auth_state(admin_operation(), edit, [] {});
    run_pending();
  }

  bool is_stream_ended = false;
  const Instant far_deadline = replica::after_start(10'000h).mono;
  AuthOutcome auth_outcome;
};

}  // namespace

TEST_CASE_FIXTURE(AuthFixture,
                  "a node that has just started does not assume that authentication is disabled") {
  CHECK(has_error(submit({}, kv::GetRequest{"a", kv::ReadConsistency::local}),
                  kv::ErrorCode::unauthenticated));
}

TEST_CASE_FIXTURE(AuthFixture,
                  "a restart does not revive a token that was revoked after the last snapshot") {
  auth_service.update_state(AuthSource::own_log,
                            {Revision{1}, encode_auth_state(sample_auth_state())});
  AuthState state = sample_auth_state();
  state.tokens.clear();
  commit_elsewhere(state);
  CHECK(has_error(
      submit(with_token("1.secret"), kv::GetRequest{"shop/a", kv::ReadConsistency::local}),
      kv::ErrorCode::unauthenticated));
}

TEST_CASE_FIXTURE(AuthFixture, "a read-only user cannot open a session") {
  CHECK(is_ok(submit(with_certificate("till"), kv::OpenSessionRequest{"s"})));
  AuthState state = sample_auth_state();
  state.roles["shop"].grants = {{kv::prefix_range("shop/"), true}};
  commit_elsewhere(state);
  CHECK(has_error(submit(with_certificate("till"), kv::OpenSessionRequest{"s"}),
                  kv::ErrorCode::forbidden));
}

TEST_CASE_FIXTURE(AuthFixture,
                  "the audit log records an administrative action and the affected member") {
  submit(with_certificate("ann"), kv::removal_of({"n7"}), RequiredPermission::admin);
  CHECK(audit_records.back().action == "remove member n7");
}

TEST_CASE_FIXTURE(AuthFixture,
                  "a node that has missed a token's revocation rejects writes with that token") {
  CHECK(is_ok(submit(with_token("1.secret"), kv::DeleteRequest{"shop/a"})));
  AuthState state = sample_auth_state();
  state.tokens = {{"2", state.tokens["1"]}};
  commit_elsewhere(state);
  SUBCASE("a new token is accepted immediately") {
    CHECK(is_ok(submit(with_token("2.secret"), kv::DeleteRequest{"shop/a"})));
  }
  SUBCASE("the revoked token is rejected for reads too") {
    CHECK(has_error(submit(with_token("1.secret"), kv::GetRequest{"shop/a"}),
                    kv::ErrorCode::unauthenticated));
  }
  SUBCASE("the revoked token is rejected on its first use") {}
  CHECK(has_error(submit(with_token("1.secret"), kv::DeleteRequest{"shop/a"}),
                  kv::ErrorCode::unauthenticated));
}

TEST_CASE_FIXTURE(
    AuthFixture,
    "a token with a wrong secret or past its expiry is rejected, even with a certificate") {
  Credentials both = with_certificate("ann");
  both.authorization = "Bearer 1.wrong";
  for (const Credentials& credentials :
       {both, with_token("1."), with_token("1"), with_token("9.secret"), both}) {
    CHECK(has_error(submit(credentials, kv::GetRequest{"shop/a"}), kv::ErrorCode::unauthenticated));
    CHECK(is_ok(submit(with_token("1.secret"), kv::GetRequest{"shop/a"})));
  }
  elapsed += 1h;
  CHECK(has_error(submit(with_token("1.secret"), kv::GetRequest{"shop/a"}),
                  kv::ErrorCode::unauthenticated));
}

TEST_CASE_FIXTURE(AuthFixture, "every operation of a transaction is checked against the role") {
  const kv::KeyRange wider_range = kv::prefix_range("shop");
  const std::vector<kv::Operation> forbidden_operations = {
      kv::PutOp{"config/a", "1"},
      kv::UpdateOp{"bank", "1", {}},
      kv::DeleteRangeOp{wider_range},
      kv::RangeOp{wider_range},
      kv::NestedTxn{{{.comparisons = {{wider_range}}}}}};
  for (const kv::Operation& operation : forbidden_operations) {
    CHECK(
        has_error(submit(with_certificate("till"), txn_with(operation)), kv::ErrorCode::forbidden));
    CHECK(has_error(
        submit(with_certificate("till"), txn_with(kv::NestedTxn{{{.else_ops = {operation}}}})),
        kv::ErrorCode::forbidden));
  }
  CHECK(audit_records.size() == 2 * forbidden_operations.size());
  CHECK(audit_records.front().denial_reason == "till may not write \"config/a\"");
  CHECK(
      is_ok(submit(with_certificate("till"), txn_with(kv::RangeOp{kv::prefix_range("config/")}))));
}

TEST_CASE_FIXTURE(AuthFixture, "a lease does not give access to keys outside the role") {
  for (const auto& [id, key] : {std::pair(LeaseId{1}, "bank"), std::pair(LeaseId{2}, "shop/a")}) {
    REQUIRE(is_ok(submit(with_certificate("ann"), txn_with(kv::GrantLeaseOp{id, 1min}))));
    REQUIRE(is_ok(submit(with_certificate("ann"), txn_with(kv::PutOp{key, "1", id}))));
    const bool is_permitted = id == LeaseId{2};
    const std::vector<kv::Request> attempts = {kv::LeasesRequest{id},
                                               kv::KeepAliveRequest{{id}},
                                               txn_with(kv::PutOp{"shop/b", "", id}),
                                               txn_with(kv::RevokeLeaseOp{id})};
    for (const kv::Request& request : attempts) {
      const kv::Response response = submit(with_certificate("till"), request);
      CHECK((is_permitted ? is_ok(response) : has_error(response, kv::ErrorCode::forbidden)));
    }
  }
}

TEST_CASE_FIXTURE(AuthFixture,
                  "a lease is authorized by the keys that it has when the request takes effect") {
  const LeaseId id{77};
  const auto till = authenticate(with_certificate("till"), RequiredPermission::keys);
  for (const kv::Request& request : {txn_with(kv::RevokeLeaseOp{id}),
                                     txn_with(kv::PutOp{"shop/b", "", id}),
                                     kv::Request(kv::KeepAliveRequest{{id}})}) {
    // The lease does not exist when the request is authorized, but does when it reaches the
    // replica.
    const kv::Txn grant{.then_ops = {kv::GrantLeaseOp{id, 1min}, kv::PutOp{"bank", "1", id}}};
    submit_directly(kv::TxnRequest{grant}, [](const replica::ClientResponse&) {});
    kv::Response response;
    till->authorize_and_send(
        kv::Request(request),
        far_deadline,
        {},
        [&](const replica::ClientResponse& client_response) { response = client_response.body; });
    run_pending();
    CHECK(has_error(response, kv::ErrorCode::forbidden));
    CHECK(std::holds_alternative<kv::GetResponse>(
        submit(with_certificate("ann"), kv::GetRequest{"bank"})));
    REQUIRE(is_ok(submit(with_certificate("ann"), txn_with(kv::RevokeLeaseOp{id}))));
  }
}

TEST_CASE_FIXTURE(AuthFixture, "a permission that this member has not applied yet is not denied") {
  REQUIRE(has_error(submit(with_certificate("till"), kv::DeleteRequest{"bank"}),
                    kv::ErrorCode::forbidden));
  AuthState state = sample_auth_state();
  state.roles["shop"].grants.push_back({kv::single_key_range("bank"), true, true});
  commit_elsewhere(state);
  CHECK(is_ok(submit(with_certificate("till"), kv::DeleteRequest{"bank"})));
}

TEST_CASE_FIXTURE(
    AuthFixture, "without authentication, a node with TLS serves only callers with a certificate") {
  commit_elsewhere(AuthState{});
  for (const RequiredPermission required : {RequiredPermission::keys,
                                            RequiredPermission::observe,
                                            RequiredPermission::authenticated,
                                            RequiredPermission::admin}) {
    CHECK(has_error(submit({}, kv::GetRequest{"a"}, required), kv::ErrorCode::unauthenticated));
    CHECK(has_error(submit(with_token("1.secret"), kv::GetRequest{"a"}, required),
                    kv::ErrorCode::unauthenticated));
    CHECK(is_ok(submit(with_certificate("anyone"), kv::GetRequest{"a"}, required)));
  }
}

TEST_CASE_FIXTURE(AuthFixture, "only a client certificate creates the first user") {
  commit_elsewhere(AuthState{});
  const auto can_create_user = [&](const net::PeerIdentity& certificate) {
    const Credentials credentials{.certificate = std::make_shared<net::PeerIdentity>(certificate)};
    bool is_created = false;
    update_auth_state(
        {authenticate(credentials, RequiredPermission::admin),
         far_deadline,
         [](const kv::Response&) {}},
        [](AuthState& state) { return try_set_user(state, "first", {"admin"}); },
        [&] { is_created = true; });
    run_pending();
    return is_created;
  };
  CHECK_FALSE(can_create_user({.name = "vizor", .is_server = true}));
  CHECK_FALSE(can_create_user({.name = "n1", .is_member = true}));
  CHECK(can_create_user({.name = "ann"}));
}

TEST_CASE_FIXTURE(AuthFixture,
                  "not even an administrator can access the auth state as an ordinary key") {
  CHECK(has_error(submit(with_certificate("ann"), txn_with(kv::UpdateOp{"", "1", {}})),
                  kv::ErrorCode::bad_request));
  CHECK(has_error(submit(with_certificate("ann"), kv::GetRequest{""}), kv::ErrorCode::bad_request));
  CHECK(std::get<kv::RangeResponse>(submit(with_certificate("ann"), kv::RangeRequest{}))
            .result.kvs.empty());
  CHECK(is_ok(submit(with_certificate("ann"), txn_with(kv::DeleteRangeOp{}))));
  for (const kv::Request& request :
       {kv::Request(kv::GetAuthRequest{}), kv::Request(kv::SetAuthRequest{{{2}, ""}})}) {
    CHECK(has_error(submit(with_certificate("ann"), request, RequiredPermission::admin),
                    kv::ErrorCode::bad_request));
  }
}

TEST_CASE_FIXTURE(AuthFixture, "a member certificate can neither add a member nor access keys") {
  CHECK(has_error(
      submit(with_certificate("n1", true), kv::JoinRequest{{"n1"}}, RequiredPermission::admin),
      kv::ErrorCode::forbidden));
  CHECK(has_error(submit(with_certificate("n1", true), kv::GetRequest{"a"}),
                  kv::ErrorCode::forbidden));
}

TEST_CASE_FIXTURE(AuthFixture,
                  "a pending watch fails when its role loses access to the watched keys") {
  const Revision now =
      std::get<kv::RangeResponse>(submit(with_certificate("ann"), kv::RangeRequest{})).revision;
  const auto watcher = authenticate(with_certificate("till"), RequiredPermission::keys);
  kv::Response response;
  watcher->authorize_and_send(
      kv::WatchRequest{kv::single_key_range("config/a"), now.next()},
      far_deadline,
      {},
      [&](const replica::ClientResponse& client_response) { response = client_response.body; });
  const auto narrow = [](AuthState& state) {
    return try_set_role(state, "shop", {{{kv::single_key_range("x"), true}}});
  };
  update_auth_state(admin_operation(), narrow, [] {});
  submit(with_certificate("ann"), txn_with(kv::PutOp{"config/a", "1"}));
  CHECK(has_error(response, kv::ErrorCode::forbidden));
}

TEST_CASE_FIXTURE(AuthFixture, "concurrent updates of the auth state are all applied") {
  const AuthOperation operation = admin_operation();
  for (const char* name : {"a", "b", "c"}) {
    update_auth_state(
        operation, [name](AuthState& state) { return try_set_user(state, name, {}); }, [] {});
  }
  run_pending();
  CHECK(authorizer.current_state().state.users.size() == sample_auth_state().users.size() + 3);
}

TEST_CASE_FIXTURE(AuthFixture, "a login token in use is extended with at most one write per hour") {
  commit_login_token();
  for (int i = 0; i < 4 * 24; ++i) {
    REQUIRE(is_ok(submit(with_token("1.secret"), kv::GetRequest{"shop/a"})));
    advance(15min);
  }
  CHECK(std::ranges::count_if(requests, [](const kv::Request& request) {
          return std::holds_alternative<kv::SetAuthRequest>(request);
        }) <= 2 + 24);
  advance(login_ttl_default);
  CHECK(has_error(submit(with_token("1.secret"), kv::GetRequest{"shop/a"}),
                  kv::ErrorCode::unauthenticated));
}

TEST_CASE_FIXTURE(AuthFixture, "a revoked token makes guards stale, and a new one does not") {
  const auto is_last_change_harmless = [&] {
    return std::get<kv::SetAuthRequest>(requests.back()).record.harmless_changes != 0;
  };
  edit_as_admin([](AuthState& state) { return try_add_token(state, "2", {"till", "hash"}); });
  CHECK(is_last_change_harmless());
  edit_as_admin([](AuthState& state) { return try_revoke_token(state, "2"); });
  CHECK_FALSE(is_last_change_harmless());
  edit_as_admin([](AuthState& state) { return try_set_user(state, "till", {}); });
  CHECK_FALSE(is_last_change_harmless());
}

TEST_CASE_FIXTURE(AuthFixture, "an open stream extends its login token") {
  commit_login_token();
  const auto stream = open_stream();
  for (int hour = 0; hour < 30; ++hour) {
    advance(1h);
  }
  CHECK(is_ok(submit(with_token("1.secret"), kv::GetRequest{"shop/a"})));
}

TEST_CASE_FIXTURE(AuthFixture, "a stream outlives the expiry of its login, but not a revocation") {
  commit_login_token();
  const auto stream = open_stream();
  advance(2 * expired_login_retention);
  edit_as_admin([](AuthState& state) { return try_set_user(state, "other", {}); });
  CHECK(has_error(submit(with_token("1.secret"), kv::GetRequest{"shop/a"}),
                  kv::ErrorCode::unauthenticated));
  CHECK_FALSE(is_stream_ended);
  CHECK(stream->require_route_access());
  SUBCASE("the token is revoked") {
    edit_as_admin([](AuthState& state) { return try_revoke_token(state, "1"); });
  }
  SUBCASE("the password is changed") {
    edit_as_admin([](AuthState& state) { return try_set_password(state, "till", "other"); });
  }
  SUBCASE("the user is removed") {
    edit_as_admin([](AuthState& state) { return try_remove_user(state, "till"); });
  }
  CHECK(is_stream_ended);
}

TEST_CASE_FIXTURE(AuthFixture, "an expired login that no stream uses is pruned") {
  commit_login_token();
  advance(2 * expired_login_retention);
  edit_as_admin([](AuthState& state) { return try_set_user(state, "other", {}); });
  CHECK(authorizer.current_state().state.tokens.empty());
}

TEST_CASE_FIXTURE(AuthFixture, "a user at the limit of logins shares a token and evicts none") {
  AuthState state = sample_auth_state();
  state.users["till"].password_hash = net::hash_password("password", bcrypt_cost_min);
  for (std::size_t n = 0; n < separate_logins_max; ++n) {
    state.tokens["login" + std::to_string(n)] = {"till", "", replica::after_start(1h).wall, true};
  }
  commit_elsewhere(state);
  std::vector<std::string> tokens;
  for (std::size_t n = 1; n <= 2; ++n) {
    log_in({authenticate({}, RequiredPermission::none),
            far_deadline,
            [](const kv::Response&) { FAIL("the login failed"); }},
           {.user = "till", .password = "password"},
           [&](const IssuedToken& token) { tokens.push_back(token.bearer_token); });
    run_until([&] { return tokens.size() == n; });
  }
  CHECK(tokens[0] == tokens[1]);
  CHECK(authorizer.current_state().state.tokens.size() == state.tokens.size() + 1);
}

TEST_CASE_FIXTURE(AuthFixture,
                  "a burst of logins takes one write per user, and keeps permissions") {
  AuthState state = sample_auth_state();
  state.users["ann"].password_hash = state.users["till"].password_hash =
      net::hash_password("password", bcrypt_cost_min);
  commit_elsewhere(state);
  authenticate(with_certificate("ann"), RequiredPermission::keys);  // Loads the auth state.
  const auto permissions = authorizer.current_state().permissions;
  requests.clear();
  int logins = 0;
  std::vector<std::shared_ptr<AuthContext>> clients;
  std::generate_n(
      std::back_inserter(clients), 150, [&] { return authenticate({}, RequiredPermission::none); });
  for (std::size_t n = 0; n < clients.size(); ++n) {
    log_in({clients[n], far_deadline, [](const kv::Response&) { FAIL("the login failed"); }},
           {.user = n % 2 == 0 ? "ann" : "till", .password = "password", .reuse_token = true},
           [&](const IssuedToken&) { ++logins; });
  }
  run_until([&] { return logins == 150; });
  CHECK(std::ranges::count_if(requests, [](const kv::Request& request) {
          return std::holds_alternative<kv::SetAuthRequest>(request);
        }) == 2);
  CHECK(authorizer.current_state().permissions == permissions);
}

TEST_CASE_FIXTURE(AuthFixture, "a password that bcrypt would truncate is rejected") {
  const auto is_accepted = [&](const std::string& password) {
    std::optional<bool> accepted;
    AuthOperation op = admin_operation();
    op.fail = [&](const kv::Response&) { accepted = false; };
    hash_new_password(op, password, [&](const std::string&) { accepted = true; });
    run_until([&] { return accepted.has_value(); });
    return *accepted;
  };
  CHECK(is_accepted(std::string(72, 'p')));
  CHECK_FALSE(is_accepted(std::string(73, 'p')));
  CHECK_FALSE(is_accepted(std::string("password\0more", 13)));
}

TEST_CASE_FIXTURE(AuthFixture, "a recovering node's own users authorize only its status") {
  AuthState logged = sample_auth_state();
  logged.users["gone"] = {{"admin"}};
  auth_service.update_state(AuthSource::own_log, {Revision{1}, encode_auth_state(logged)});
  requests.clear();
  const auto observer = authenticate(with_certificate("gone"), RequiredPermission::observe);
  CHECK(auth_outcome);
  CHECK(requests.empty());
  kv::Response response;
  observer->authorize_and_send(
      kv::LeasesRequest{.consistency = kv::ReadConsistency::local},
      far_deadline,
      {},
      [&](const replica::ClientResponse& result) { response = result.body; });
  run_pending();
  CHECK(has_error(response, kv::ErrorCode::forbidden));
}

TEST_CASE_FIXTURE(AuthFixture, "one user cannot change the auth state faster than once a second") {
  const Instant now = authorizer.now();
  for (std::int64_t n = 0; n < AuthService::new_login_burst; ++n) {
    REQUIRE(auth_service.try_count_new_login("till", now));
  }
  CHECK_FALSE(auth_service.try_count_new_login("till", now));
  CHECK(auth_service.try_count_new_login("ann", now));
  CHECK(auth_service.try_count_new_login("till", now + 1s));
  CHECK_FALSE(auth_service.try_count_new_login("till", now + 1s));
}

TEST_CASE_FIXTURE(AuthFixture, "unknown tokens share a read and do not lock out a new token") {
  authenticate(with_certificate("ann"), RequiredPermission::keys);  // Loads the auth state.
  AuthState state = sample_auth_state();
  state.tokens["2"] = state.tokens["1"];
  commit_elsewhere(state);
  const std::size_t requests_before = requests.size();
  Credentials junk = with_token("9.junk");
  junk.remote_address = "h:1";
  for (std::size_t n = 0; n < StateSync::waiting_refreshes_max + 10; ++n) {
    std::make_shared<AuthContext>(authorizer, junk, RequiredPermission::keys, "a test")
        ->authenticate([](const AuthOutcome&) {});
  }
  Credentials valid = with_token("2.secret");
  valid.remote_address = "h:2";
  authenticate(valid, RequiredPermission::keys);
  CHECK(auth_outcome);
  CHECK(requests.size() == requests_before + 2);
}

TEST_CASE_FIXTURE(AuthFixture, "only valid credentials of a user or member identify a connection") {
  authenticate(with_certificate("ann"), RequiredPermission::keys);  // Loads the auth state.
  const auto budget = std::make_shared<net::ClientBudget>(net::ClientBudgetOptions{
      .requires_credentials = [this] { return auth_service.requires_credentials(); }});
  const auto trust_after = [&](Credentials credentials) {
    credentials.account = budget->open_account("10.0.0.1:9", [](net::Resource) {});
    authenticate(credentials, RequiredPermission::none);
    credentials.account->close();
    return credentials.account->trust();
  };
  CHECK(trust_after({}) == net::Trust::anonymous);
  CHECK(trust_after(with_token("1.wrong")) == net::Trust::anonymous);
  CHECK(trust_after(with_certificate("stranger")) == net::Trust::anonymous);
  CHECK(trust_after(with_token("1.secret")) == net::Trust::user);
  CHECK(trust_after(with_certificate("ann")) == net::Trust::admin);
  CHECK(trust_after(with_certificate("n1", true)) == net::Trust::admin);
}

TEST_CASE_FIXTURE(AuthFixture, "a user who opens many sessions evicts only its own") {
  const auto write = [&](const char* user, const std::string& client, std::uint64_t sequence) {
    return submit(with_certificate(user),
                  kv::DeleteRequest{"shop/a", kv::SessionKey{client, sequence}});
  };
  const auto open = [&](const char* user) {
    const kv::Response opened = submit(with_certificate(user), kv::OpenSessionRequest{"s"});
    return kv::session_id("s", std::get<kv::AppliedResponse>(opened).index);
  };
  const std::string quiet = open("ann");
  const std::string noisy = open("till");
  for (std::uint64_t n = 0; n < replica::Options{}.sessions_max; ++n) {
    open("till");
  }
  CHECK(is_ok(write("ann", quiet, 1)));
  CHECK(has_error(write("till", noisy, 1), kv::ErrorCode::conflict));
}

TEST_CASE("under etcd's rules, a member that has missed AuthEnable rejects anonymous writes") {
  AuthFixture node(etcd_access_rules);
  CHECK(is_ok(node.submit({}, txn_with(kv::PutOp{"a", "1"}))));
  const auto stream = node.authenticate({}, RequiredPermission::keys);
  stream->on_access_revoked([&](const kv::Error&) { node.is_stream_ended = true; });
  node.commit_elsewhere(sample_auth_state());
  CHECK(has_error(node.submit({}, txn_with(kv::PutOp{"a", "2"})), kv::ErrorCode::unauthenticated));
  CHECK(node.is_stream_ended);
}
