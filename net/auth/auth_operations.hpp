#pragma once

#include "net/auth/auth_context.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

// How a visit that was admitted reads and changes the roster of its cluster, in either protocol.

namespace graftd {

constexpr Duration login_time = std::chrono::hours(12);
constexpr std::size_t password_bytes_min = 8;
constexpr std::size_t password_bytes_max = 1024;

// A visit, for as long as it may take, and who is told if nothing comes of it: Refused or Unknown.
struct Errand {
  std::shared_ptr<Visit> visit;
  Instant deadline;
  std::function<void(const Outcome&)> fail;
};

// See net/auth/auth_edits.hpp. It is made anew when somebody else has changed the roster meanwhile.
using RosterEdit = std::function<std::optional<Refused>(Roster&)>;
using TakeToken = std::function<void(const NewToken&)>;

// The last one.
void read_roster(const Errand& errand, std::function<void(const RosterInForce&)> done);

void change_roster(const Errand& errand, RosterEdit edit, std::function<void()> done);

// Refuses one that is too short or too long.
void hash_password(const Errand& errand,
                   std::string password,
                   std::function<void(const std::string& hash)> done);

// Gives `token` its id and secret. It is added together with what `before` does.
void issue_token(const Errand& errand, AccessToken token, RosterEdit before, TakeToken done);

struct Login {
  std::string user;
  std::string password;
  bool shares_token = false;  // with other logins of the user that do
};

// A token for login_time. A wrong name and a wrong password are refused alike: unauthenticated.
void log_in(const Errand& errand, Login login, TakeToken done);

}  // namespace graftd
