// The verb migrate: makes the store the same as that of a running etcd, and keeps it so until
// somebody ends it.
#include "cmd/cli/bad_usage.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/migrate/migration.hpp"

#include <boost/json/serialize.hpp>

#include <iostream>
#include <stdexcept>

namespace graftd {

int migrate(ClientRun& run) {
  expect_operands(run, 0, "migrate takes flags only: migrate -from 10.0.0.1:2379");
  if (run.options.from.empty()) {
    throw BadUsage("-from is required, for example -from 10.0.0.1:2379");
  }
  const MigrationWorld world{
      .tell =
          [&](const boost::json::object& object, const std::string& sentence) {
            const bool is_json = run.options.output == Output::json;
            run.streams.out << (is_json ? boost::json::serialize(object) : sentence) << "\n"
                            << std::flush;
          },
      .warn =
          [&](const std::string& sentence) {
            run.streams.err << "graftd client: " << sentence << "\n";
          }};
  try {
    migrate_keys({.from = run.options.from,
                  .to = run.options.endpoints,
                  .timeout = run.options.timeout,
                  .overwrite = run.options.overwrite},
                 run.caller,
                 world);
  } catch (const std::runtime_error& failure) {
    world.warn(failure.what());
    const bool rejected = std::string(failure.what()).starts_with("the target store is not empty");
    return rejected ? client_exit_negative : client_exit_unreachable;
  }
}

}  // namespace graftd
