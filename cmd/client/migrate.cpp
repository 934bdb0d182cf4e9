// `graftd client migrate`: the command-line front end of cmd/migrate. It copies a running etcd and
// mirrors its changes until the process is killed.
#include "cmd/cli/usage_error.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/migrate/migration.hpp"

#include <boost/json/serialize.hpp>

#include <iostream>
#include <stdexcept>

namespace graftd::client {

int run_migrate(Context& context) {
  expect_operands(context, 0, "migrate takes flags only: migrate -from 10.0.0.1:2379");
  if (context.options.etcd_endpoints.empty()) {
    throw cli::UsageError("-from is required, for example -from 10.0.0.1:2379");
  }
  const migrate::Callbacks callbacks{
      .on_progress =
          [&](const boost::json::object& object, const std::string& message) {
            const bool is_json = context.options.output == OutputFormat::json;
            context.streams.out << (is_json ? boost::json::serialize(object) : message) << "\n"
                                << std::flush;
          },
      .on_warning =
          [&](const std::string& message) {
            context.streams.err << "graftd client: " << message << "\n";
          }};
  try {
    migrate::run_migration({.source_endpoints = context.options.etcd_endpoints,
                            .target_endpoints = context.options.endpoints,
                            .timeout = context.options.timeout,
                            .overwrite = context.options.overwrite},
                           context.cluster,
                           callbacks);
  } catch (const migrate::TargetNotEmpty& error) {
    callbacks.on_warning(error.what());
    return exit_failure;
  } catch (const std::runtime_error& error) {
    callbacks.on_warning(error.what());
    return exit_unavailable;
  }
}

}  // namespace graftd::client
