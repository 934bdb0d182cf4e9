// The verb check: clients write, read and compare-and-set keys of their own, at all endpoints and
// all at once, and then it is searched for an order in which all their answers make sense. Exit
// code 0 when there is one, 1 when there is none.
#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/json_writer.hpp"
#include "core/random.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"
#include "viz/check/linearizability.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <deque>
#include <iostream>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace graftd {
namespace {

using viz::Linearizability;
using viz::Operation;
using viz::OperationKind;

constexpr std::size_t clients = 16;
constexpr std::size_t keys_at_once = 4;
// Then another key takes its place: a search is short where few operations are at one.
constexpr std::size_t operations_a_key = 200;
constexpr Duration request_timeout = std::chrono::seconds(2);
constexpr Duration pause_unanswered = std::chrono::milliseconds(50);

struct Done {
  Operation operation;
  std::string where;  // who was asked
};

// What all clients did, with one clock for all of them: the order of calls and returns.
class Notes {
 public:
  explicit Notes(std::string run) : run_(std::move(run)) {}

  std::size_t begin(std::string& key, Operation operation, const std::string& where) {
    const std::lock_guard lock(mutex_);
    const std::size_t place = random_.below(keys_at_once);
    std::size_t& current = current_[place];
    if (current == 0 || keys_[current - 1].size() >= operations_a_key) {
      keys_.emplace_back();
      current = keys_.size();
    }
    key = run_ + "/" + std::to_string(current);
    operation.called = ++time_;
    keys_[current - 1].push_back({std::move(operation), where});
    return (current - 1) * 2 * operations_a_key + keys_[current - 1].size() - 1;
  }

  // With the outcome in it; nothing: it surely did nothing.
  void end(std::size_t number, std::optional<Operation> operation, bool is_known) {
    const std::lock_guard lock(mutex_);
    Done& done = keys_[number / (2 * operations_a_key)][number % (2 * operations_a_key)];
    if (!operation) {
      operation = Operation{};  // a read without an answer tells nothing
      is_known = false;
    }
    operation->called = done.operation.called;
    operation->returned = is_known ? std::optional(++time_) : std::nullopt;
    done.operation = std::move(*operation);
  }

  const std::deque<std::vector<Done>>& keys() const { return keys_; }

 private:
  std::string run_;
  std::mutex mutex_;
  Random random_{random_number()};
  std::size_t current_[keys_at_once] = {};
  std::deque<std::vector<Done>> keys_;
  std::uint64_t time_ = 0;
};

std::string quoted(const std::optional<std::string>& value) {
  return value ? "\"" + *value + "\"" : "nothing";
}

class Prober {
 public:
  Prober(const ClientRun& run, Notes& notes, std::size_t number)
      : notes_(notes),
        is_local_(run.options.local),
        number_(number),
        endpoints_(run.caller.endpoints()),
        random_(random_number() + number) {}

  void work(const std::atomic<bool>& is_over) {
    while (!is_over) {
      const HostPort& endpoint = endpoints_[random_.below(endpoints_.size())];
      if (!connection_ || connection_->endpoint() != endpoint) {
        connection_ = connection_to_node(endpoint, request_timeout);
      }
      if (!act()) {
        std::this_thread::sleep_for(pause_unanswered);
      }
    }
  }

 private:
  // False: nobody answered.
  bool act() {
    const std::uint64_t choice = random_.below(10);
    Operation operation;
    operation.kind = choice < 5   ? OperationKind::read
                     : choice < 8 ? OperationKind::write
                                  : OperationKind::compare_and_set;
    if (operation.kind != OperationKind::read) {
      operation.value = std::to_string(number_) + "." + std::to_string(++written_);
      operation.expected = last_seen_;
    }
    std::string key;
    const std::size_t number = notes_.begin(key, operation, to_string(connection_->endpoint()));
    const HttpResult result = connection_->call(request_of(operation, key), request_timeout);
    return note(number, std::move(operation), result);
  }

  HttpRequest request_of(const Operation& operation, const std::string& key) const {
    HttpRequest request;
    request.method = operation.kind == OperationKind::read    ? "GET"
                     : operation.kind == OperationKind::write ? "PUT"
                                                              : "POST";
    request.target = "/v1/kv/" + percent_encode(key) + "?timeout=1s";
    if (operation.kind == OperationKind::read) {
      request.target += is_local_ ? "&level=local" : "";
    } else if (operation.kind == OperationKind::write) {
      request.body = *operation.value;
    } else {
      const std::string condition = operation.expected ? "\"value\":\"" + *operation.expected + "\""
                                                       : std::string("\"version\":0");
      request.target = "/v1/txn?timeout=1s";
      request.body = "{\"if\":[{\"key\":\"" + key + "\"," + condition + "}],\"then\":[{\"put\":\"" +
                     key + "\",\"value\":\"" + *operation.value + "\"}]}";
    }
    return request;
  }

  bool note(std::size_t number, Operation operation, const HttpResult& result) {
    const bool is_answer = result.has_value() && is_of_node(*result);
    const unsigned status = is_answer ? result->status : 0;
    const bool is_done = status / 100 == 2;
    if (operation.kind == OperationKind::read) {
      const bool is_told = is_done || status == status_not_found;
      operation.value = is_done ? std::optional(result->body) : std::nullopt;
      last_seen_ = is_told ? operation.value : last_seen_;
      notes_.end(number, is_told ? std::optional(operation) : std::nullopt, true);
      return is_told;
    }
    operation.succeeded = operation.kind == OperationKind::write ||
                          (is_done && result->body.starts_with("{\"succeeded\":true"));
    const bool is_sure = is_answer ? surely_without_effect(status, true) && !is_done
                                   : !result.has_value() && !result.error().maybe_handled;
    notes_.end(number, is_sure ? std::nullopt : std::optional(operation), is_done);
    return is_done;
  }

  Notes& notes_;
  bool is_local_;
  std::size_t number_;
  std::vector<HostPort> endpoints_;
  Random random_;
  std::optional<HttpConnection> connection_;
  std::optional<std::string> last_seen_;
  std::uint64_t written_ = 0;
};

// As if everybody had stopped looking then.
std::vector<Operation> up_to(const std::vector<Done>& all, std::uint64_t time) {
  std::vector<Operation> some;
  for (const Done& done : all) {
    if (done.operation.called <= time) {
      some.push_back(done.operation);
      if (some.back().returned > time) {
        some.back().returned.reset();
      }
    }
  }
  return some;
}

std::string sentence_of(const Operation& operation) {
  switch (operation.kind) {
    case OperationKind::read:
      return "read " + quoted(operation.value);
    case OperationKind::write:
      return "wrote " + quoted(operation.value);
    default:
      return (operation.succeeded ? "changed " : "did not change ") + quoted(operation.expected) +
             " to " + quoted(operation.value);
  }
}

struct Line {
  const Done* done = nullptr;
  bool is_wrong = false;
};

// The answer that first made no sense, and what was done and seen before it.
std::vector<Line> lines_before_violation(std::vector<Done>& all) {
  constexpr std::size_t told = 12;
  std::erase_if(all, [](const Done& done) { return !done.operation.returned; });
  std::ranges::sort(all, {}, [](const Done& done) { return *done.operation.returned; });
  const auto wrong = std::ranges::find_if(all, [&](const Done& done) {
    return viz::check_linearizability(up_to(all, *done.operation.returned)) == Linearizability::no;
  });
  const auto end = wrong == all.end() ? wrong : std::next(wrong);
  const auto count = std::min<std::ptrdiff_t>(end - all.begin(), told);
  std::vector<Line> lines;
  for (auto done = end - count; done != end; ++done) {
    lines.push_back({.done = &*done, .is_wrong = done == wrong});
  }
  return lines;
}

void tell_violation(std::ostream& out, std::vector<Done> all) {
  for (const auto& [done, is_wrong] : lines_before_violation(all)) {
    out << (is_wrong ? "> " : "  ") << done->operation.called << " to " << *done->operation.returned
        << ", at " << done->where << ": " << sentence_of(done->operation) << "\n";
  }
}

std::string violation_json(std::vector<Done> all) {
  std::string json;
  for (const auto& [done, is_wrong] : lines_before_violation(all)) {
    json += (json.empty() ? "" : ",") + std::string("{\"called\":") +
            std::to_string(done->operation.called) +
            ",\"returned\":" + std::to_string(*done->operation.returned) + ",\"at\":\"" +
            done->where + "\",\"text\":";
    append_json_string(json, sentence_of(done->operation));
    json += is_wrong ? ",\"wrong\":true}" : "}";
  }
  return "[" + json + "]";
}

// Why it does not hold, or cannot be told; the exit code.
int tell_failure(const ClientRun& run, Linearizability verdict, const std::vector<Done>& key) {
  const bool is_no = verdict == Linearizability::no;
  if (run.options.output == Output::json) {
    run.streams.out << "{\"linearizable\":" << (is_no ? "false" : "null")
                    << ",\"answers\":" << violation_json(key) << "}\n";
  } else {
    run.streams.out
        << (is_no ? "not linearizable: no order of operations explains the responses for one key\n"
                  : "undecided: too many responses were lost\n");
    tell_violation(run.streams.out, key);
  }
  return client_exit_negative;
}

std::size_t answers_in(const Notes& notes) {
  std::size_t answers = 0;
  for (const std::vector<Done>& key : notes.keys()) {
    answers += static_cast<std::size_t>(std::ranges::count_if(
        key, [](const Done& done) { return done.operation.returned.has_value(); }));
  }
  return answers;
}

// Ctrl-C ends it earlier: what was seen by then is judged, and its keys are deleted all the same.
void wait_unless_interrupted(Duration longest) {
  boost::asio::io_context loop(1);
  boost::asio::signal_set signals(loop, SIGINT, SIGTERM);
  boost::asio::steady_timer timer(loop, longest);
  signals.async_wait([&](const boost::system::error_code&, int) { loop.stop(); });
  timer.async_wait([&](const boost::system::error_code&) { loop.stop(); });
  loop.run();
}

}  // namespace

int check_consistency(ClientRun& run) {
  if (run.operands.size() == 1 && run.operands.front() == "etcd") {
    return check_etcd_api(run);
  }
  if (run.operands.size() != 1 || run.operands.front() != "linearizable") {
    throw BadUsage("name the check to run: check linearizable, or check etcd");
  }
  if (run.options.compact) {
    throw BadUsage("-compact applies only to check etcd");
  }
  const std::string name = "check-" + std::to_string(random_number());
  Notes notes(name);
  std::atomic<bool> is_over = false;
  std::vector<std::thread> threads;
  std::deque<Prober> all;
  for (std::size_t i = 0; i < clients; ++i) {
    Prober& client = all.emplace_back(run, notes, i);
    threads.emplace_back([&client, &is_over] { client.work(is_over); });
  }
  {
    ProgressLine line(run.streams);
    line.tell(std::to_string(clients) + " clients are reading and writing for " +
              to_string(run.options.bench.length) + "; press Ctrl-C to stop early");
    wait_unless_interrupted(run.options.bench.length);
  }
  is_over = true;
  for (std::thread& thread : threads) {
    thread.join();
  }
  const std::size_t answered = answers_in(notes);
  if (answered == 0) {
    run.streams.err << "graftd client: no endpoint responded, so nothing was checked\n";
    return client_exit_unreachable;
  }
  run.caller.ask("DELETE", "/v1/kv", "prefix=" + name + "/", "", Effect::write);
  for (const std::vector<Done>& key : notes.keys()) {
    const Linearizability verdict = viz::check_linearizability(up_to(key, ~std::uint64_t{0}));
    if (verdict != Linearizability::yes) {
      return tell_failure(run, verdict, key);
    }
  }
  if (run.options.output == Output::json) {
    run.streams.out << "{\"linearizable\":true,\"answered\":" << answered
                    << ",\"clients\":" << clients << ",\"keys\":" << notes.keys().size() << "}\n";
  } else {
    run.streams.out << "linearizable: " << answered << " responses to " << clients << " clients on "
                    << notes.keys().size() << " keys\n";
  }
  return 0;
}

}  // namespace graftd
