// `graftd client check etcd`: the command-line front end of cmd/modelcheck.
#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/modelcheck/workload.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>

#include <csignal>
#include <ostream>

namespace graftd {
namespace {

modelcheck::Report run_until_interrupted(const ClientRun& run) {
  const HttpCredentials credentials = own_credentials();
  boost::asio::io_context loop(1);
  boost::asio::signal_set signals(loop, SIGINT, SIGTERM);
  bool is_interrupted = false;
  signals.async_wait([&](const boost::system::error_code&, int) {
    is_interrupted = true;
    signals.clear();  // a second Ctrl-C ends the process
  });
  ProgressLine line(run.streams);
  line.tell("checking the etcd API for " + to_string(run.options.bench.length) +
            "; press Ctrl-C to stop early");
  return modelcheck::run_model_check({.endpoints = run.options.endpoints,
                                      .certificates = credentials.certificates,
                                      .token = credentials.token,
                                      .duration = run.options.bench.length,
                                      .timeout = run.options.timeout,
                                      .compact = run.options.compact,
                                      .seed = random_number()},
                                     [&] {
                                       loop.poll();
                                       return is_interrupted;
                                     });
}

}  // namespace

int check_etcd_api(ClientRun& run) {
  if (run.options.local) {
    throw BadUsage(
        "-local applies only to check linearizable; check etcd sends both kinds of read");
  }
  const modelcheck::Report report = run_until_interrupted(run);
  run.streams.out << (run.options.output == Output::json ? to_json(report) : to_text(report));
  if (report.verdict() == modelcheck::Verdict::inconclusive) {
    return client_exit_unreachable;
  }
  return report.verdict() == modelcheck::Verdict::pass ? 0 : client_exit_negative;
}

}  // namespace graftd
