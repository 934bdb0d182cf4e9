// The verbs lock and elect: a program runs while this client, and nobody else, holds a name.
//
// Who wants it puts a key under NAME/, tied to a lease; the oldest of them holds it, and each waits
// for the one before it. So all get their turn, and one that dies makes room when its lease ends.
// The revision of the key is the fence: it only grows from holder to holder, so whoever is written
// to can refuse one that comes late (Kleppmann, "How to do distributed locking", 2016).
#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/client/supervised_process.hpp"
#include "net/http/client.hpp"
#include "net/http/message.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <csignal>
#include <iostream>
#include <optional>
#include <thread>
#include <unistd.h>

namespace graftd {
namespace {

namespace json = boost::json;

constexpr Duration pause_after_silence = std::chrono::milliseconds(100);
constexpr Duration connect_within = std::chrono::milliseconds(500);

volatile std::sig_atomic_t signal_seen = 0;

void see_signal(int signal) { signal_seen = signal; }

// While somebody holds a name, a signal is for the program that runs for it.
class Signals {
 public:
  Signals() {
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
      struct sigaction action {};

      action.sa_handler = see_signal;
      ::sigaction(signal, &action, nullptr);
    }
  }
};

std::uint64_t number_in(const json::object& cell, std::string_view name) {
  const json::value* value = cell.if_contains(name);
  return value != nullptr && value->is_int64() ? static_cast<std::uint64_t>(value->get_int64()) : 0;
}

// What the list of those who want a name says of us.
struct Place {
  std::uint64_t fence = 0;
  std::uint64_t lease = 0;
  std::string before;          // the key that has to go first; empty: it is our turn
  std::uint64_t revision = 0;  // of the list
};

// An answer that will not change.
struct Refusal : std::runtime_error {
  using std::runtime_error::runtime_error;
};

class Holder {
 public:
  // Who is patient asks until somebody answers.
  Holder(ClientRun& run, bool is_patient)
      : run_(run),
        is_patient_(is_patient),
        name_(run.operands.front()),
        command_(run.operands.begin() + 1, run.operands.end()),
        time_(run.options.ttl.value_or(std::chrono::seconds(10))),
        // Of one question: a renewal has to have several tries.
        caller_(run.caller.endpoints(),
                std::clamp<Duration>(time_ / 8, std::chrono::milliseconds(200), connect_within * 4),
                real_client_world(),
                random_session()) {}

  // The exit code of the program; nothing: the name was lost.
  std::optional<int> hold_once() {
    while (signal_seen == 0) {
      if (const std::optional<Place> place = enter()) {
        if (await_turn(*place)) {
          const std::optional<int> exit_code = run_program_for(*place);
          release(*place);
          return exit_code;
        }
        release(*place);
      }
    }
    return 128 + signal_seen;
  }

 private:
  // The key has a name of its own, so that a try whose answer was lost is found again.
  std::optional<Place> enter() {
    key_ = name_ + "/" + std::to_string(random_number());
    const Instant begin = awake_or_asleep();
    const std::string query = "ttl=" + std::to_string(time_.count() / 1000) + "ms";
    const Instant give_up = begin + std::max(run_.options.timeout, time_);
    while (signal_seen == 0) {
      const Instant asked = awake_or_asleep();
      const CallAnswer answer = caller_.ask("PUT",
                                            "/v1/kv/" + percent_encode(key_),
                                            query,
                                            holder_text(),
                                            Effect::write_once,
                                            {{"If-None-Match", "*"}});
      const std::optional<Place> place = find_place();
      if (place && place->fence > 0) {
        ends_ = (std::holds_alternative<HttpResponse>(answer) ? asked : begin) + time_;
        return place;
      }
      const auto* response = std::get_if<HttpResponse>(&answer);
      if (response != nullptr && response->status / 100 == 4 && response->status != 412) {
        throw Refusal(error_message(*response));
      }
      if (awake_or_asleep() > give_up) {
        complain("cannot request the lock: " + said_by(answer));
      }
      std::this_thread::sleep_for(pause_after_silence);
    }
    return std::nullopt;
  }

  void complain(const std::string& sentence) {
    if (!is_patient_) {
      throw std::runtime_error(sentence);
    }
    if (!std::exchange(has_complained_, true)) {
      run_.streams.err << "graftd client: " << sentence << "\ngraftd client: retrying\n"
                       << std::flush;
    }
  }

  static std::string said_by(const CallAnswer& answer) {
    if (const auto* none = std::get_if<NoAnswer>(&answer)) {
      return none->message;
    }
    const auto* unknown = std::get_if<OutcomeUnknown>(&answer);
    return unknown != nullptr ? unknown->message : "no quorum";
  }

  // For people who look who holds it.
  static std::string holder_text() {
    std::string host(256, '\0');
    ::gethostname(host.data(), host.size() - 1);
    return std::string(host.c_str()) + ":" + std::to_string(::getpid());
  }

  std::optional<Place> find_place() {
    const CallAnswer answer =
        caller_.ask("GET", "/v1/kv", "prefix=" + percent_encode(name_ + "/"), "", Effect::read);
    const auto* response = std::get_if<HttpResponse>(&answer);
    boost::system::error_code failure;
    const json::value body =
        response == nullptr ? json::value() : json::parse(response->body, failure);
    const json::value* keys = body.is_object() ? body.get_object().if_contains("keys") : nullptr;
    if (keys == nullptr || !keys->is_array()) {
      return std::nullopt;
    }
    Place place{.revision = number_in(body.get_object(), "revision")};
    const auto is_ours = [&](const json::value& one) {
      return bytes_in(one.as_object(), "key") == key_;
    };
    const auto* ours = std::ranges::find_if(keys->get_array(), is_ours);
    if (ours == keys->get_array().end()) {
      return place;
    }
    place.fence = number_in(ours->as_object(), "create_revision");
    place.lease = number_in(ours->as_object(), "lease");
    std::uint64_t nearest = 0;
    for (const json::value& one : keys->get_array()) {
      const std::uint64_t created = number_in(one.as_object(), "create_revision");
      if (created < place.fence && created > nearest) {
        nearest = created;
        place.before = bytes_in(one.as_object(), "key");
      }
    }
    return place;
  }

  // False: our own key is gone.
  bool await_turn(Place& place) {
    while (signal_seen == 0 && !place.before.empty()) {
      watch(place);
      if (!renew(place) && awake_or_asleep() >= ends_) {
        return false;
      }
      if (const std::optional<Place> now = find_place()) {
        if (now->fence == 0) {
          return false;
        }
        place = *now;
      }
    }
    while (signal_seen == 0 && !renew(place)) {
      if (is_lost_ || awake_or_asleep() >= ends_ - time_ / 2) {
        return false;
      }
      std::this_thread::sleep_for(pause_after_silence);
    }
    return signal_seen == 0;
  }

  bool await_turn(const Place& from) {
    Place place = from;
    return await_turn(place);
  }

  // Until the key before ours is gone, or it is time to renew.
  void watch(const Place& place) {
    const Instant until = ends_ - time_ * 3 / 4;
    HttpRequest request;
    request.method = "GET";
    request.target = "/v1/watch?key=" + percent_encode(place.before) +
                     "&start_revision=" + std::to_string(place.revision + 1) +
                     "&progress_interval=200ms";
    request.headers.emplace_back("Accept", "application/x-ndjson");
    for (const HostPort& endpoint : run_.caller.endpoints()) {
      bool is_gone = false;
      connection_to_node(endpoint, connect_within)
          .follow(request, std::chrono::seconds(1), [&](std::string_view part) {
            is_gone = part.find("\"deleted\"") != std::string_view::npos;
            return !is_gone && signal_seen == 0 && awake_or_asleep() < until;
          });
      if (is_gone || signal_seen != 0 || awake_or_asleep() >= until) {
        return;
      }
    }
    std::this_thread::sleep_for(pause_after_silence);
  }

  // What a renewal promises counts from before it was asked for.
  bool renew(const Place& place) {
    const Instant asked = awake_or_asleep();
    const CallAnswer answer = caller_.ask(
        "POST", "/v1/leases/" + std::to_string(place.lease) + "/keepalive", "", "", Effect::read);
    const auto* response = std::get_if<HttpResponse>(&answer);
    is_lost_ = response != nullptr && response->status == status_not_found;
    if (response == nullptr || !is_success(*response)) {
      const bool is_refused = response != nullptr && response->status / 100 == 4;
      why_not_renewed_ = is_refused ? error_message(*response) : "";
      return false;
    }
    why_not_renewed_.clear();
    ends_ = asked + time_;
    return true;
  }

  std::optional<int> run_program_for(const Place& place) {
    run_.streams.err << "graftd client: acquired " << name_ << " with fencing token " << place.fence
                     << "\n"
                     << std::flush;
    GuardedProgram program(command_,
                           {{"GRAFTD_FENCE", std::to_string(place.fence)},
                            {"GRAFTD_KEY", key_},
                            {"GRAFTD_LEASE", std::to_string(place.lease)}},
                           time_,
                           ends_);
    for (;;) {
      const Instant renew_at = ends_ - time_ * 3 / 4;
      const Duration left = std::max(renew_at - awake_or_asleep(), Duration(1000));
      const std::optional<int> exit_code = program.wait(is_lost_ ? time_ : left);
      if (exit_code) {
        const bool was_ended = is_lost_ || awake_or_asleep() >= ends_ - time_ / 3;
        if (was_ended && !why_not_renewed_.empty()) {
          run_.streams.err << "graftd client: " << why_not_renewed_ << "\n";
        }
        return was_ended ? std::nullopt : exit_code;
      }
      if (signal_seen != 0) {
        program.send(std::exchange(signal_seen, 0));
      } else if (!is_lost_ && awake_or_asleep() >= renew_at) {
        if (renew(place)) {
          program.prolong(ends_);
        } else if (is_lost_) {
          program.end_now();
        } else {
          std::this_thread::sleep_for(pause_after_silence);
        }
      }
    }
  }

  // Else the next one waits until the lease has ended.
  void release(const Place& place) {
    caller_.ask("DELETE", "/v1/leases/" + std::to_string(place.lease), "", "", Effect::read);
  }

  ClientRun& run_;
  const bool is_patient_;
  bool has_complained_ = false;
  std::string name_;
  std::vector<std::string> command_;
  Duration time_;
  Caller caller_;
  std::string key_;
  Instant ends_;  // our lease, at the earliest
  bool is_lost_ = false;
  std::string why_not_renewed_;  // as the cluster said it
};

void expect_name_and_program(const ClientRun& run, const std::string& verb) {
  if (run.operands.size() < 2 || run.operands.front().empty()) {
    throw BadUsage(verb + " takes a lock name and a program to run while the lock is held: " +
                   verb + " backup -- ./backup.sh");
  }
}

std::optional<int> hold(ClientRun& run, bool is_patient) {
  const Signals signals;
  try {
    return Holder(run, is_patient).hold_once();
  } catch (const Refusal& refusal) {
    run.streams.err << "graftd client: " << refusal.what() << "\n";
    return client_exit_negative;
  } catch (const std::runtime_error& failure) {
    run.streams.err << "graftd client: " << failure.what() << "\n";
    return client_exit_unreachable;
  }
}

}  // namespace

int hold_lock(ClientRun& run) {
  expect_name_and_program(run, "lock");
  const std::optional<int> exit_code = hold(run, false);
  if (!exit_code) {
    run.streams.err << "graftd client: lost " << run.operands.front()
                    << ": its lease could not be renewed, so the program was terminated before "
                       "another client could acquire the lock\n";
  }
  return exit_code.value_or(client_exit_negative);
}

int stand_for_election(ClientRun& run) {
  expect_name_and_program(run, "elect");
  for (;;) {
    if (const std::optional<int> exit_code = hold(run, true)) {
      return *exit_code;
    }
    run.streams.err << "graftd client: lost " << run.operands.front()
                    << "; terminated the program and rejoined the election\n"
                    << std::flush;
  }
}

}  // namespace graftd
