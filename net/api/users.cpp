#include "net/api/users.hpp"

#include "core/json_writer.hpp"
#include "core/time_format.hpp"
#include "net/api/responses.hpp"
#include "net/api/route_request.hpp"
#include "net/auth/auth_edits.hpp"
#include "net/base64.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include <array>
#include <utility>

namespace graftd {
namespace {

namespace json = boost::json;

constexpr std::array<std::pair<std::string_view, bool Rights::*>, 3> named_rights = {
    {{"admin", &Rights::admin}, {"chaos", &Rights::chaos}, {"observe", &Rights::observe}}};

// An object of texts and lists of them. What is wrong with it is never quoted: it has passwords.
class Form {
 public:
  explicit Form(const std::string& body) {
    boost::system::error_code failure;
    json::value value = json::parse(body, failure);
    is_well_ = value.is_object();
    if (is_well_) {
      left_ = std::move(value.get_object());
    }
  }

  std::optional<std::string> text(std::string_view name) {
    const json::value value = take(name);
    return value.is_null() ? std::nullopt : std::optional(text_in(value));
  }

  std::optional<std::set<std::string>> texts(std::string_view name) {
    const json::value value = take(name);
    if (!value.is_array()) {
      is_well_ = is_well_ && value.is_null();
      return std::nullopt;
    }
    std::set<std::string> all;
    for (const json::value& one : value.get_array()) {
      all.insert(text_in(one));
    }
    return all;
  }

  // All of it was asked for, and was of the right kind.
  bool is_well() const { return is_well_ && left_.empty(); }

 private:
  json::value take(std::string_view name) {
    json::value value = std::move(left_[name]);
    left_.erase(name);
    return value;
  }

  std::string text_in(const json::value& value) {
    is_well_ = is_well_ && value.is_string();
    return value.is_string() ? std::string(value.get_string()) : "";
  }

  json::object left_;
  bool is_well_ = false;
};

void expect(const RosterCall& call, const std::string& example) {
  call.respond(bad_request("invalid request body; expected " + example));
}

void tell(const RosterCall& call, const json::object& body) {
  HttpResponse response = json_response(200, json::serialize(body));
  response.headers.emplace_back("Cache-Control", "no-store");
  call.respond(std::move(response));
}

// Clients of etcd say when; here the first administrator does it.
RosterEdit closing(RosterEdit edit) {
  return [edit = std::move(edit)](Roster& roster) {
    Admission refusal = edit(roster);
    roster.closed = roster.closed || has_administrator(roster);
    return refusal;
  };
}

void change(const RosterCall& call, RosterEdit edit) {
  change_roster(call.errand, closing(std::move(edit)), [call] { call.respond({}); });
}

bool is_prefix_in_text(const KeyGrant& grant) {
  std::string text;
  return grant.read && grant.keys == beginning_with(grant.keys.from) &&
         append_json_string(text, grant.keys.from);
}

// `ranges` are what only clients of etcd can grant.
json::object json_of(const std::string& name, const Rights& rights) {
  json::object role = {{"name", name}};
  for (const char* list : {"permissions", "read", "write", "ranges"}) {
    role[list].emplace_array();
  }
  for (const auto& [word, right] : named_rights) {
    if (rights.*right) {
      role["permissions"].get_array().emplace_back(word);
    }
  }
  for (const KeyGrant& grant : rights.grants) {
    if (is_prefix_in_text(grant)) {
      role[grant.write ? "write" : "read"].get_array().emplace_back(grant.keys.from);
    } else {
      role["ranges"].get_array().push_back(
          json::object{{"from_base64", encode_base64(grant.keys.from)},
                       {"to_base64", encode_base64(grant.keys.to.value_or(""))},
                       {"read", grant.read},
                       {"write", grant.write}});
    }
  }
  return role;
}

json::object json_of(const std::string& name, const User& user) {
  return {{"name", name},
          {"roles", json::array(user.roles.begin(), user.roles.end())},
          {"has_password", !user.password_hash.empty()}};
}

json::object json_of(const std::string& id, const AccessToken& token) {
  json::object told = {{"id", id}, {"user", token.user}, {"from_login", token.of_login}};
  if (token.ends) {
    told["expires_at"] =
        format_rfc3339_ms(token.ends->time_since_epoch() / std::chrono::milliseconds(1));
  }
  return told;
}

template <class Choose>
void list(const RosterCall& call, std::string_view what, Choose choose) {
  read_roster(call.errand, [=](const RosterInForce& now) {
    json::array all;
    for (const auto& [name, one] : std::invoke(choose, now.roster)) {
      all.push_back(json_of(name, one));
    }
    tell(call, {{what, std::move(all)}, {"auth_enabled", now.roster.closed}});
  });
}

TakeToken telling(const RosterCall& call) {
  return [call](const NewToken& token) {
    json::object told = json_of(token.id, token.kept);
    told["token"] = token.text;
    tell(call, told);
  };
}

// A token has the rights of its user: who names others must not be left to believe in them.
Admission want_user(Roster& roster, const std::string& name, const RoleNames& roles) {
  const auto found = roster.users.find(name);
  if (found != roster.users.end() && found->second.roles != roles) {
    return Refused{ErrorCode::conflict,
                   name +
                       " already exists with different roles; omit the roles to create a token "
                       "with the user's current roles"};
  }
  return set_user(roster, name, roles);
}

// A whole token is easily given for its id, or for a name. But names have dots too: they are cut
// only where what follows is long enough to be half a secret.
std::string_view without_secret(std::string_view path) {
  constexpr std::size_t harmless_bytes_max = 16;
  const bool is_of_name = path.starts_with("/v1/users/") || path.starts_with("/v1/roles/");
  if (!is_of_name && !path.starts_with("/v1/tokens/")) {
    return path;
  }
  const std::string_view before = path.substr(0, path.find_first_of(".%"));
  return is_of_name && path.size() - before.size() <= harmless_bytes_max ? path : before;
}

}  // namespace

Visitor visitor_of(const HttpRequest& request) {
  const std::string* authorization = request.header("authorization");
  return {request.remote, request.certified, authorization == nullptr ? "" : *authorization};
}

std::string audit_text_of(const HttpRequest& request) {
  constexpr std::size_t path_bytes_max = 200;
  return (request.method + " ").append(without_secret(request.path).substr(0, path_bytes_max));
}

HttpResponse render_failure(const Outcome& outcome) {
  HttpResponse response = render_answer({}, {.outcome = outcome}, {});
  std::erase_if(response.headers, [](const auto& it) { return it.first.starts_with("X-Graftd"); });
  return response;
}

void serve_roster(ApiCall call, const std::shared_ptr<Visit>& visit, const HttpRespond& respond) {
  const HttpRespond counted = [respond, route = call.topic.number](HttpResponse response) {
    response.route = route;
    respond(std::move(response));
  };
  const Errand errand{visit,
                      visit->gate().outlets().now() + call.timeout,
                      [counted](const Outcome& why) { counted(render_failure(why)); }};
  call.serve({errand, std::move(call.topic.key), std::move(call.body), counted});
}

void serve_login(const RosterCall& call) {
  Form form(call.body);
  const auto user = form.text("user");
  const auto password = form.text("password");
  if (!form.is_well() || !user || !password) {
    return expect(call, R"({"user":"ann","password":"..."})");
  }
  log_in(call.errand, {.user = *user, .password = *password}, telling(call));
}

void serve_whoami(const RosterCall& call) {
  Visit& visit = *call.errand.visit;
  const RosterInForce& now = visit.gate().in_force();
  const auto rights = now.rights.find(visit.user());
  json::object told = json_of(visit.user(), rights == now.rights.end() ? Rights{} : rights->second);
  told["auth_enabled"] = now.roster.closed;
  tell(call, told);
}

void serve_logout(const RosterCall& call) {
  const Visit& visit = *call.errand.visit;
  if (!visit.has_token() || visit.user().empty()) {
    return call.respond(
        bad_request("no token to revoke; send the token in the Authorization header to log out"));
  }
  change(call, [id = visit.token_id()](Roster& roster) { return revoke_token(roster, id); });
}

void serve_users(const RosterCall& call) { list(call, "users", &Roster::users); }

void serve_set_user(const RosterCall& call) {
  Form form(call.body);
  const auto roles = form.texts("roles");
  const auto password = form.text("password");
  if (!form.is_well() || (!roles && !password)) {
    return expect(call, R"({"roles":["app"],"password":"..."}, with at least one of the fields)");
  }
  const auto set = [call, roles](const std::string& hash) {
    change(call, [name = call.name, roles, hash](Roster& roster) {
      const Admission refusal = roles ? set_user(roster, name, *roles) : std::nullopt;
      return refusal || hash.empty() ? refusal : set_password(roster, name, hash);
    });
  };
  password ? hash_password(call.errand, *password, set) : set("");
}

void serve_remove_user(const RosterCall& call) {
  change(call, [name = call.name](Roster& roster) { return remove_user(roster, name); });
}

void serve_roles(const RosterCall& call) {
  list(call, "roles", [](const Roster& roster) {
    auto all = built_in_roles();
    all.insert(roster.roles.begin(), roster.roles.end());
    return all;
  });
}

void serve_set_role(const RosterCall& call) {
  Form form(call.body);
  Rights rights;
  for (const std::string_view way : {"read", "write"}) {
    for (const std::string& prefix : form.texts(way).value_or(std::set<std::string>())) {
      rights.grants.push_back({beginning_with(prefix), true, way == "write"});
    }
  }
  std::set<std::string> words = form.texts("permissions").value_or(std::set<std::string>());
  for (const auto& [word, right] : named_rights) {
    rights.*right = words.erase(std::string(word)) > 0;
  }
  if (!form.is_well() || !words.empty()) {
    return expect(call,
                  R"({"read":["a/"],"write":["b/"],"permissions":["observe","chaos","admin"]})");
  }
  change(call,
         [name = call.name, rights](Roster& roster) { return set_role(roster, name, rights); });
}

void serve_remove_role(const RosterCall& call) {
  change(call, [name = call.name](Roster& roster) { return remove_role(roster, name); });
}

void serve_tokens(const RosterCall& call) { list(call, "tokens", &Roster::tokens); }

void serve_new_token(const RosterCall& call) {
  Form form(call.body);
  const auto user = form.text("user");
  const auto roles = form.texts("roles");
  const auto ttl = form.text("ttl");
  const Duration time = parse_duration(ttl.value_or("")).value_or(Duration{});
  if (!form.is_well() || !user || (ttl && time <= Duration{})) {
    return expect(call,
                  R"({"user":"shop","roles":["app"],"ttl":"24h"}, where only user is required)");
  }
  AccessToken token{.user = *user};
  if (ttl) {
    token.ends = call.errand.visit->gate().outlets().wall() + time;
  }
  const auto before = [user, roles](Roster& roster) {
    return roles ? want_user(roster, *user, *roles) : std::nullopt;
  };
  issue_token(call.errand, token, closing(before), telling(call));
}

void serve_revoke_token(const RosterCall& call) {
  change(call, [id = call.name.substr(0, call.name.find('.'))](Roster& roster) {
    return revoke_token(roster, id);
  });
}

}  // namespace graftd
