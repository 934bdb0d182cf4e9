#include "net/etcd/auth.hpp"

#include "net/auth/auth_edits.hpp"
#include "net/auth/auth_operations.hpp"
#include "net/etcd/ranges.hpp"

#include <utility>

namespace graftd {

namespace pb = etcdserverpb;

namespace {

using Reply = EtcdReply<pb::AuthResponse>;

constexpr std::string_view own_words = "etcdserver: ";

// A precondition that failed, as etcd says it.
Refused unmet(std::string_view text) {
  return {ErrorCode::conflict, std::string(own_words).append(text)};
}

Refused no_user() { return unmet("user name not found"); }

Refused no_role() { return unmet("role name not found"); }

GrpcStatus failure_of(const Outcome& outcome) {
  const auto* refused = std::get_if<Refused>(&outcome);
  return refused != nullptr && refused->message.starts_with(own_words)
             ? GrpcStatus{GrpcCode::failed_precondition, refused->message}
             : status_of(outcome);
}

// One call, and its way back.
template <class Told>
struct AuthCall {
  AuthCall(EtcdStore& asked, const EtcdReply<Told>& back)
      : store(asked.shared_from_this()),
        reply(back),
        errand{asked.visit(),
               asked.gate().outlets().now() + EtcdStore::patience,
               [back](const Outcome& outcome) { back(failure_of(outcome)); }} {}

  // The header is asked for in nobody's name: the call may have taken its caller's rights.
  void tell(Told told = {}) const {
    const auto anybody = store->for_visit(nullptr);
    anybody->ask(StatusRequest{}, [anybody, back = reply, told](const Answer& answer) mutable {
      anybody->write_header(*told.mutable_header(), answer);
      back(std::move(told));
    });
  }

  void change(RosterEdit edit) const {
    change_roster(errand, std::move(edit), [call = *this] { call.tell(); });
  }

  void read(std::function<Admission(const RosterInForce&, Told&)> fill) const {
    read_roster(errand, [call = *this, fill](const RosterInForce& now) {
      Told told;
      const Admission refusal = fill(now, told);
      refusal ? call.errand.fail(*refusal) : call.tell(std::move(told));
    });
  }

  std::shared_ptr<EtcdStore> store;
  EtcdReply<Told> reply;
  Errand errand;
};

using Change = AuthCall<pb::AuthResponse>;

// etcdctl says "all keys" by the first that there can be.
KeyRange granted_range(const std::string& key, const std::string& end) {
  const KeyRange keys = etcd_range(key, end);
  return !keys.to && key == std::string(1, '\0') ? beginning_with("") : keys;
}

void write_permission(pb::Permission& out, const KeyGrant& grant) {
  const std::string zero(1, '\0');
  out.set_permtype(!grant.write ? pb::Permission::READ
                   : grant.read ? pb::Permission::READWRITE
                                : pb::Permission::WRITE);
  out.set_key(grant.keys.from.empty() ? zero : grant.keys.from);
  if (grant.keys != only(grant.keys.from)) {
    out.set_range_end(grant.keys.to.value_or(zero));
  }
}

// In the place of the one that the role has for these keys; one that allows nothing takes it away.
Admission set_grant(Roster& roster, const std::string& role, const KeyGrant& grant) {
  const Rights* before = find_role(roster, role);
  if (before == nullptr) {
    return no_role();
  }
  Rights rights = *before;
  const auto taken =
      std::erase_if(rights.grants, [&](const KeyGrant& one) { return one.keys == grant.keys; });
  if (grant.read || grant.write) {
    rights.grants.push_back(grant);
  } else if (taken == 0) {
    return unmet("permission is not granted to the role");
  }
  return role == "root" ? Admission() : set_role(roster, role, rights);  // which has all keys
}

}  // namespace

void answer_auth_enable(EtcdStore& store, const pb::AuthRequest& /*asked*/, const Reply& reply) {
  Change(store, reply).change([](Roster& roster) -> Admission {
    if (!has_administrator(roster)) {
      return unmet(roster.users.contains("root") ? "root user does not have root role"
                                                 : "root user does not exist");
    }
    roster.closed = true;
    return std::nullopt;
  });
}

void answer_auth_disable(EtcdStore& store, const pb::AuthRequest& /*asked*/, const Reply& reply) {
  Change(store, reply).change([](Roster& roster) {
    roster.closed = false;
    return Admission();
  });
}

void answer_auth_status(EtcdStore& store,
                        const pb::AuthRequest& /*asked*/,
                        const EtcdReply<pb::AuthStatusResponse>& reply) {
  AuthCall(store, reply).read([](const RosterInForce& now, pb::AuthStatusResponse& told) {
    told.set_enabled(now.roster.closed);
    told.set_authrevision(now.revision.value);
    return Admission();
  });
}

void answer_authenticate(EtcdStore& store,
                         const pb::AuthUserRequest& asked,
                         const EtcdReply<pb::AuthenticateResponse>& reply) {
  AuthCall call(store, reply);
  call.errand.fail = [reply](const Outcome& outcome) {
    const GrpcStatus status = status_of(outcome);
    if (status.code == GrpcCode::unauthenticated) {
      return reply(etcd_error(GrpcCode::invalid_argument,
                              "authentication failed, invalid user ID or password"));
    }
    const bool is_open = status.code == GrpcCode::failed_precondition;
    reply(is_open ? etcd_error(status.code, "authentication is not enabled") : status);
  };
  log_in(call.errand,
         {.user = asked.name(), .password = asked.password(), .shares_token = true},
         [call](const NewToken& token) {
           pb::AuthenticateResponse told;
           told.set_token(token.text);
           call.tell(std::move(told));
         });
}

void answer_user_add(EtcdStore& store, const pb::AuthUserAddRequest& asked, const Reply& reply) {
  const Change call(store, reply);
  const auto add = [call, name = asked.name()](const std::string& hash) {
    call.change([name, hash](Roster& roster) {
      const Admission refusal = roster.users.contains(name) ? unmet("user name already exists")
                                                            : set_user(roster, name, {});
      return refusal ? refusal : set_password(roster, name, hash);
    });
  };
  asked.options().no_password() ? add("") : hash_password(call.errand, asked.password(), add);
}

void answer_user_get(EtcdStore& store,
                     const pb::AuthUserRequest& asked,
                     const EtcdReply<pb::AuthRolesResponse>& reply) {
  AuthCall(store, reply).read([asked](const RosterInForce& now, auto& told) -> Admission {
    const auto user = now.roster.users.find(asked.name());
    if (user == now.roster.users.end()) {
      return no_user();
    }
    for (const std::string& role : user->second.roles) {
      told.add_roles(role);
    }
    return std::nullopt;
  });
}

void answer_user_list(EtcdStore& store,
                      const pb::AuthRequest& /*asked*/,
                      const EtcdReply<pb::AuthUsersResponse>& reply) {
  AuthCall(store, reply).read([](const RosterInForce& now, auto& told) {
    for (const auto& user : now.roster.users) {
      told.add_users(user.first);
    }
    return Admission();
  });
}

void answer_user_delete(EtcdStore& store, const pb::AuthUserRequest& asked, const Reply& reply) {
  Change(store, reply).change([name = asked.name()](Roster& roster) {
    return roster.users.contains(name) ? remove_user(roster, name) : no_user();
  });
}

void answer_user_password(EtcdStore& store, const pb::AuthUserRequest& asked, const Reply& reply) {
  const Change call(store, reply);
  hash_password(call.errand, asked.password(), [call, name = asked.name()](const auto& hash) {
    call.change([name, hash](Roster& roster) {
      return roster.users.contains(name) ? set_password(roster, name, hash) : no_user();
    });
  });
}

void answer_user_grant(EtcdStore& store,
                       const pb::AuthUserGrantRoleRequest& asked,
                       const Reply& reply) {
  Change(store, reply).change([asked](Roster& roster) -> Admission {
    if (!roster.users.contains(asked.user())) {
      return no_user();
    }
    roster.users[asked.user()].roles.insert(asked.role());
    return find_role(roster, asked.role()) == nullptr ? no_role() : Admission();
  });
}

void answer_user_revoke(EtcdStore& store,
                        const pb::AuthUserRevokeRoleRequest& asked,
                        const Reply& reply) {
  Change(store, reply).change([asked](Roster& roster) -> Admission {
    if (!roster.users.contains(asked.name())) {
      return no_user();
    }
    const bool had_it = roster.users[asked.name()].roles.erase(asked.role()) > 0;
    return had_it ? Admission() : unmet("role is not granted to the user");
  });
}

// etcd's guide has people make "root", which is built in.
void answer_role_add(EtcdStore& store, const pb::AuthRoleGrantRequest& asked, const Reply& reply) {
  Change(store, reply).change([name = asked.name()](Roster& roster) {
    return name == "root"                       ? Admission()
           : find_role(roster, name) != nullptr ? unmet("role name already exists")
                                                : set_role(roster, name, {});
  });
}

void answer_role_get(EtcdStore& store,
                     const pb::AuthRoleRequest& asked,
                     const EtcdReply<pb::AuthRoleGetResponse>& reply) {
  AuthCall(store, reply).read([asked](const RosterInForce& now, auto& told) -> Admission {
    const Rights* rights = find_role(now.roster, asked.role());
    if (rights == nullptr) {
      return no_role();
    }
    for (const KeyGrant& grant : rights->grants) {
      write_permission(*told.add_perm(), grant);
    }
    return std::nullopt;
  });
}

void answer_role_list(EtcdStore& store,
                      const pb::AuthRequest& /*asked*/,
                      const EtcdReply<pb::AuthRolesResponse>& reply) {
  AuthCall(store, reply).read([](const RosterInForce& now, auto& told) {
    for (const auto& role : now.roster.roles) {
      told.add_roles(role.first);
    }
    return Admission();
  });
}

void answer_role_delete(EtcdStore& store, const pb::AuthRoleRequest& asked, const Reply& reply) {
  Change(store, reply).change([name = asked.role()](Roster& roster) {
    return find_role(roster, name) == nullptr ? no_role() : remove_role(roster, name);
  });
}

void answer_role_grant(EtcdStore& store,
                       const pb::AuthRoleGrantRequest& asked,
                       const Reply& reply) {
  if (!asked.has_perm() || !pb::Permission::Type_IsValid(asked.perm().permtype())) {
    return reply(etcd_error(GrpcCode::invalid_argument, "permission not given"));
  }
  const KeyGrant grant{.keys = granted_range(asked.perm().key(), asked.perm().range_end()),
                       .read = asked.perm().permtype() != pb::Permission::WRITE,
                       .write = asked.perm().permtype() != pb::Permission::READ};
  Change(store, reply).change([name = asked.name(), grant](Roster& roster) {
    return set_grant(roster, name, grant);
  });
}

void answer_role_revoke(EtcdStore& store, const pb::AuthRoleRequest& asked, const Reply& reply) {
  Change(store, reply).change([asked](Roster& roster) {
    return set_grant(roster, asked.role(), {.keys = granted_range(asked.key(), asked.range_end())});
  });
}

}  // namespace graftd
