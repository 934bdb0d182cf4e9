// `graftd client check etcd`: the command-line front end of cmd/modelcheck.
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/cli/usage_error.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/modelcheck/workload.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <fmt/core.h>

#include <csignal>
#include <ostream>

namespace graftd::client {
namespace {

modelcheck::Report run_until_interrupted(const Context& context) {
  const http::Credentials credentials = cli::process_credentials();
  boost::asio::io_context loop(1);
  boost::asio::signal_set signals(loop, SIGINT, SIGTERM);
  bool is_interrupted = false;
  signals.async_wait([&](const boost::system::error_code&, int) {
    is_interrupted = true;
    signals.clear();  // A second Ctrl-C terminates the process.
  });
  cli::ProgressLine line(context.streams);
  line.update(fmt::format("checking the etcd API for {}; press Ctrl-C to stop early",
                          cli::format_duration(context.options.bench.duration)));
  return modelcheck::run_model_check({.endpoints = context.options.endpoints,
                                      .certificates = credentials.certificates,
                                      .token = credentials.token,
                                      .duration = context.options.bench.duration,
                                      .timeout = context.options.timeout,
                                      .compact = context.options.compact,
                                      .quota_bytes = context.options.quota_bytes,
                                      .seed = cli::random_number()},
                                     [&] {
                                       loop.poll();
                                       return is_interrupted;
                                     });
}

}  // namespace

int run_check_etcd(Context& context) {
  if (context.options.local) {
    throw cli::UsageError(
        "-local applies only to check linearizable; check etcd sends both kinds of read");
  }
  const modelcheck::Report report = run_until_interrupted(context);
  context.streams.out << (context.options.output == OutputFormat::json
                              ? modelcheck::to_json(report)
                              : modelcheck::to_text(report));
  if (report.verdict() == modelcheck::Verdict::inconclusive) {
    return exit_unavailable;
  }
  return report.verdict() == modelcheck::Verdict::pass ? 0 : exit_failure;
}

}  // namespace graftd::client
