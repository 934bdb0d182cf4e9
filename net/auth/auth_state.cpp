#include "net/auth/auth_state.hpp"

#include "core/bytes.hpp"

#include <algorithm>

namespace graftd {
namespace {

constexpr std::uint8_t roster_format = 1;

void write(ByteWriter& out, const Rights& rights) {
  out.number(rights.grants.size());
  for (const KeyGrant& grant : rights.grants) {
    write_range(out, grant.keys);
    out.boolean(grant.read);
    out.boolean(grant.write);
  }
  out.boolean(rights.observe);
  out.boolean(rights.chaos);
  out.boolean(rights.admin);
}

void read(ByteReader& in, Rights& rights) {
  rights.grants.resize(in.count(1));
  for (KeyGrant& grant : rights.grants) {
    grant = {.keys = read_range(in), .read = in.boolean(), .write = in.boolean()};
  }
  rights.observe = in.boolean();
  rights.chaos = in.boolean();
  rights.admin = in.boolean();
}

void write(ByteWriter& out, const User& user) {
  out.number(user.roles.size());
  for (const std::string& role : user.roles) {
    out.text(role);
  }
  out.text(user.password_hash);
}

void read(ByteReader& in, User& user) {
  for (std::uint64_t left = in.count(1); left > 0; --left) {
    user.roles.emplace(in.text());
  }
  user.password_hash = in.text();
}

void write(ByteWriter& out, const AccessToken& token) {
  out.text(token.user);
  out.text(token.secret_hash);
  out.boolean(token.of_login);
  out.boolean(token.ends.has_value());
  if (token.ends) {
    out.signed_number(token.ends->time_since_epoch().count());
  }
}

void read(ByteReader& in, AccessToken& token) {
  token.user = in.text();
  token.secret_hash = in.text();
  token.of_login = in.boolean();
  if (in.boolean()) {
    token.ends = WallInstant(Duration(in.signed_number()));
  }
}

template <class ByName>
void write_all(ByteWriter& out, const ByName& all) {
  out.number(all.size());
  for (const auto& [name, one] : all) {
    out.text(name);
    write(out, one);
  }
}

template <class ByName>
void read_all(ByteReader& in, ByName& all) {
  for (std::uint64_t left = in.count(1); left > 0; --left) {
    read(in, all[std::string(in.text())]);
  }
}

}  // namespace

const std::map<std::string, Rights, std::less<>>& built_in_roles() {
  static const std::map<std::string, Rights, std::less<>> roles = {{"admin", {.admin = true}},
                                                                   {"chaos", {.chaos = true}},
                                                                   {"observe", {.observe = true}},
                                                                   {"root", {.admin = true}}};
  return roles;
}

const Rights* find_role(const Roster& roster, std::string_view name) {
  for (const auto* roles : {&built_in_roles(), &roster.roles}) {
    if (const auto found = roles->find(name); found != roles->end()) {
      return &found->second;
    }
  }
  return nullptr;
}

Rights rights_of(const Roster& roster, const User& user) {
  Rights all;
  for (const std::string& name : user.roles) {
    if (const Rights* role = find_role(roster, name)) {
      all.grants.insert(all.grants.end(), role->grants.begin(), role->grants.end());
      all.observe = all.observe || role->observe;
      all.chaos = all.chaos || role->chaos;
      all.admin = all.admin || role->admin;
    }
  }
  std::ranges::sort(all.grants, {}, [](const KeyGrant& one) { return one.keys.from; });
  return all;
}

bool has_administrator(const Roster& roster) {
  return std::ranges::any_of(roster.users,
                             [&](const auto& one) { return rights_of(roster, one.second).admin; });
}

std::string encode_roster(const Roster& roster) {
  std::string bytes;
  ByteWriter out(bytes);
  out.byte(roster_format);
  out.boolean(roster.closed);
  write_all(out, roster.roles);
  write_all(out, roster.users);
  write_all(out, roster.tokens);
  return bytes;
}

Roster decode_roster(std::string_view bytes) {
  ByteReader in(bytes);
  if (in.byte() != roster_format) {
    in.fail();
  }
  Roster roster{.closed = in.boolean()};
  read_all(in, roster.roles);
  read_all(in, roster.users);
  read_all(in, roster.tokens);
  return in.finished() ? roster : Roster{.closed = true};
}

}  // namespace graftd
