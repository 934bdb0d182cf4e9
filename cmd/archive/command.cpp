#include "cmd/cli/parsing/command.hpp"

#include "cmd/archive/archiver.hpp"
#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "cmd/cli/terminal/progress.hpp"
#include "cmd/subcommands.hpp"
#include "core/text/byte_size.hpp"
#include "core/text/number.hpp"
#include "core/time/duration.hpp"
#include "core/time/time_format.hpp"
#include "net/encoding/json_text.hpp"
#include "net/http/server.hpp"
#include "net/loop/clock.hpp"
#include "net/loop/thread.hpp"
#include "net/metrics/process.hpp"
#include "net/metrics/text.hpp"
#include "store/archive/verify.hpp"
#include "viz/keys/archive/health.hpp"
#include "viz/keys/archive/reader.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/json.hpp>
#include <fmt/format.h>

#include <filesystem>
#include <future>
#include <ostream>

namespace graftd::archive {
namespace {

const std::string& directory_operand(const cli::Invocation& invocation) {
  if (invocation.operands.size() != 1) {
    throw cli::UsageError(
        fmt::format("{0} takes the archive's directory: {0} /var/lib/graftd-archive",
                    invocation.command.name()));
  }
  return invocation.operands.front();
}

Duration parse_positive_duration(const std::string& flag, const std::string& text) {
  const Duration duration = cli::parse_duration_flag(flag, text);
  if (duration < std::chrono::milliseconds(100)) {
    throw cli::UsageError(fmt::format("{}: {} is less than 100ms", flag, text));
  }
  return duration;
}

// ---- run ----

struct RunFlags {
  Settings settings;
  std::string endpoints;
  cli::CredentialFlags credentials;
  Duration dial_timeout{};
  Duration command_timeout{};
  std::string metrics_address;
  logging::Format log_format = logging::Format::text;
};

http::Response render_metrics(const Measurements& values, const metrics::ProcessMetrics& process) {
  const auto seconds = [](std::int64_t time_us) { return static_cast<double>(time_us) / 1e6; };
  metrics::TextWriter out;
  out.gauge("graftd_archive_restorable_timestamp_seconds",
            "The latest time that can be restored, or 0.",
            seconds(values.restorable_until_us));
  out.gauge("graftd_archive_base_timestamp_seconds",
            "The time of the newest base, or 0.",
            seconds(values.base_time_us));
  out.gauge("graftd_archive_revision",
            "The latest revision that can be restored.",
            values.revision.load());
  out.gauge("graftd_archive_source_revision",
            "The source's revision at the latest read.",
            values.source_revision.load());
  out.gauge("graftd_archive_bytes", "Size of the archive.", values.bytes.load());
  out.counter("graftd_archive_gaps_total", "Breaks in the history.", values.gaps.load());
  out.counter("graftd_archive_errors_total", "Failed connections and bases.", values.errors.load());
  out.counter("graftd_archive_damage_total",
              "Times that damaged or missing files were found.",
              values.damage.load());
  out.gauge("graftd_archive_condition", "1 while the archiver is in this condition, or else 0.");
  for (std::size_t i = 0; i < values.conditions.size(); ++i) {
    out.sample({{"condition", store::archive::condition_names[i]}},
               std::uint64_t{values.conditions[i].load()});
  }
  process.add_to(out);
  return std::move(out).to_response();
}

// The event loop only serves the metrics and waits for signals.
int run(RunFlags flags, const cli::Invocation& invocation) {
  constexpr std::uint16_t etcd_port = 2379;
  constexpr std::uint16_t metrics_port = 2382;
  Settings& settings = flags.settings;
  cli::CredentialFlags& credentials = flags.credentials;
  settings.directory = directory_operand(invocation);
  cli::resolve_etcdctl_flags(credentials, flags.endpoints, invocation.environment);
  cli::require_tls_for("-endpoints", flags.endpoints, credentials);
  settings.source = {
      .endpoints = cli::parse_endpoints(
          "-endpoints", flags.endpoints.empty() ? "127.0.0.1" : flags.endpoints, etcd_port),
      .certificates = cli::load_client_certificates(credentials, "graftd archive"),
      .token = cli::resolve_token(credentials, invocation.environment("GRAFTD_TOKEN")),
      .user = credentials.user,
      .password = credentials.password.empty() && !credentials.user.empty()
                      ? cli::read_password(invocation.streams, credentials.user)
                      : credentials.password};
  if (!credentials.user.empty() && settings.source.password.empty()) {
    throw cli::UsageError("-user needs a password; set ETCDCTL_PASSWORD");
  }
  if (const Duration timeout = std::max(flags.dial_timeout, flags.command_timeout);
      timeout != Duration{}) {
    settings.source.timeout = timeout;
  }
  settings.retention.step_max = 2 * settings.interval + std::chrono::seconds(1);
  logging::initialize("archive", logging::Level::info, flags.log_format);
  if (flags.endpoints.empty()) {
    logging::log_info("using the default endpoint",
                      {{"endpoint", to_string(settings.source.endpoints.front())},
                       {"hint", "for a default `graftd node`, set -endpoints 127.0.0.1:11000"}});
  }

  Measurements measurements;
  const metrics::ProcessMetrics process;
  std::atomic<bool> is_stopping = false;
  boost::asio::io_context loop(1);
  http::Server server(loop, {}, [&](const http::Request& request, const http::Responder& respond) {
    respond(request.path == "/metrics" ? render_metrics(measurements, process)
                                       : http::json_error(404, "not_found", "use /metrics"));
  });
  if (!flags.metrics_address.empty()) {
    const HostPort address =
        cli::parse_address_flag("-metrics-addr", flags.metrics_address, metrics_port);
    server.listen({.address = address, .flag = "-metrics-addr"});
  }
  boost::asio::signal_set signals(loop, SIGINT, SIGTERM);
  signals.async_wait([&](const boost::system::error_code&, int) { is_stopping = true; });
  std::packaged_task task([&] { run_archiver(settings, measurements, is_stopping); });
  std::future<void> result = task.get_future();
  std::thread archiver = net::start_background_thread("archiver", [&] {
    task();
    loop.stop();
  });
  const auto keep_running = boost::asio::make_work_guard(loop);
  loop.run();
  archiver.join();
  result.get();
  logging::log_info("stopped", {{"revision", measurements.revision.load()}});
  return 0;
}

std::optional<std::uint64_t> parse_cluster_id(const std::string& flag, const std::string& text) {
  const auto id = parse_number<std::uint64_t>(text, 16);
  if (!id) {
    throw cli::UsageError(fmt::format("{}: \"{}\" is not a hexadecimal cluster ID", flag, text));
  }
  return *id;
}

void declare_run_flags(cli::Command& command, RunFlags& flags) {
  Settings& settings = flags.settings;
  const auto declare_duration = [&](const char* name, Duration& target, const char* help) {
    command.option(name, target, help, parse_positive_duration).placeholder("TIME");
  };
  command
      .option("endpoints",
              flags.endpoints,
              "client addresses of the members (or ETCDCTL_ENDPOINTS; default 127.0.0.1:2379)")
      .placeholder("HOST:PORT,...");
  cli::declare_etcdctl_flags(command, flags.credentials);
  cli::declare_credential_flags(command, flags.credentials);
  declare_duration(
      "dial-timeout", flags.dial_timeout, "time limit of a connection or a call (default 5s)");
  declare_duration(
      "command-timeout", flags.command_timeout, "the same; the longer of the two applies");
  declare_duration("keep", settings.retention.age, "keep this much history (default 168h)");
  command
      .option(
          "max-size",
          settings.retention.bytes_max,
          "remove the oldest history beyond this size, but never the newest base (default: none)",
          [](const std::string& flag, const std::string& text) {
            return cli::parse_size(flag, text, std::uint64_t{1} << 50, 1 << 20);
          })
      .placeholder("SIZE");
  command
      .option("disk-reserve",
              settings.retention.reserve_bytes,
              "leave this much of the disk free (default: enough for an etcd beside the archive, "
              "but at most half)",
              [](const std::string& flag, const std::string& text) {
                return std::optional(cli::parse_size(flag, text, std::uint64_t{1} << 50, 1 << 20));
              })
      .placeholder("SIZE");
  declare_duration("interval", settings.interval, "write a segment this often (default 10s)");
  declare_duration("base-interval", settings.base_interval, "save a base this often (default 24h)");
  command
      .option("accept-cluster",
              settings.accepted_cluster,
              "continue with the cluster of this ID, which has replaced the archived one",
              parse_cluster_id)
      .placeholder("ID");
  command.option("metrics-addr", flags.metrics_address, "serve /metrics here (default: nowhere)")
      .placeholder("HOST:PORT");
  command
      .option("log-format",
              flags.log_format,
              "format of the log on standard error: text or json (default text)",
              [](const std::string& flag, const std::string& text) {
                return cli::parse_choice<logging::Format>(
                    flag, text, {{"text", logging::Format::text}, {"json", logging::Format::json}});
              })
      .placeholder("text|json");
}

// ---- status and verify ----

struct StatusFlags {
  Duration lag_max = viz::archive::default_lag_max;
  bool json = false;
};

std::string format_spans(const boost::json::array& spans) {
  std::vector<cli::Row> rows = {{"GENERATION", "FROM", "TO", "REVISIONS", "BASES"}};
  for (const boost::json::value& span : spans) {
    const auto field = [&](std::string_view name) { return cli::field_text(span, name); };
    rows.push_back({field("generation"),
                    field("from"),
                    field("to"),
                    field("bases") == "0"
                        ? "none that can be restored"
                        : field("first_revision") + " to " + field("last_revision"),
                    field("bases")});
  }
  std::string text = cli::format_table(std::move(rows));
  for (std::size_t i = 1; i < spans.size(); ++i) {
    const std::string end = cli::field_text(spans[i - 1], "to");
    const std::string start = cli::field_text(spans[i], "from");
    const std::string reason = cli::field_text(spans[i], "gap_reason");
    if (start < end) {
      text += fmt::format("Overlap before {}, because {}.\n", end, reason);
    } else {
      text += fmt::format("Gap from {} to {}, because {}.\n", end, start, reason);
    }
  }
  return text;
}

int print_report(const cli::Streams& streams,
                 bool is_json,
                 boost::json::object report,
                 const std::vector<std::string>& problems,
                 const std::vector<std::string>& warnings,
                 const std::string& verdict) {
  if (is_json) {
    report["problems"] = boost::json::value_from(problems);
    report["warnings"] = boost::json::value_from(warnings);
    streams.out << net::to_json_text(report) << "\n";
  } else {
    streams.out << format_spans(report["spans"].as_array()) << (problems.empty() ? verdict : "");
    for (const std::string& problem : problems) {
      streams.out << "Problem: " << problem << ".\n";
    }
    for (const std::string& warning : warnings) {
      streams.out << "Warning: " << warning << ".\n";
    }
  }
  return problems.empty() ? 0 : 1;
}

int status(const StatusFlags& flags, const cli::Invocation& invocation) {
  store::archive::Archive archive(directory_operand(invocation));
  const viz::archive::Health health =
      viz::archive::check_health(archive, net::wall_now(), flags.lag_max);
  std::uint64_t bytes = 0;
  for (const store::archive::ArchiveFile& file : archive.files()) {
    std::error_code has_expired;
    const std::uint64_t size = std::filesystem::file_size(archive.path_of(file), has_expired);
    bytes += has_expired ? 0 : size;
  }
  return print_report(invocation.streams,
                      flags.json,
                      {{"spans", viz::archive::spans_json(archive)},
                       {"lag_s", std::chrono::duration<double>(health.lag).count()},
                       {"bytes", bytes}},
                      health.problems,
                      health.warnings,
                      fmt::format("The archive is current: it ends {} ago, and has {}.\n",
                                  describe_duration(health.lag),
                                  format_bytes(bytes)));
}

int verify(bool is_json, const cli::Invocation& invocation) {
  cli::Progress progress(invocation.streams, "Verifying");
  store::archive::Archive archive(directory_operand(invocation), progress.callback());
  std::vector<std::string> problems = store::archive::verify(archive);
  progress.clear();
  if (std::ranges::none_of(archive.files(), &store::archive::ArchiveFile::is_base)) {
    problems.emplace_back("the archive has no base, so nothing can be restored");
  }
  return print_report(
      invocation.streams,
      is_json,
      {{"spans", viz::archive::spans_json(archive)}, {"files", archive.files().size()}},
      problems,
      {},
      fmt::format("All {} files are intact. The last one is from {}.\n",
                  archive.files().size(),
                  format_rfc3339_us(archive.spans().back().back().time)));
}

}  // namespace

void add_archive_command(cli::Command& graftd) {
  cli::Command& archive = graftd.add_command(
      {.name = "archive",
       .operands = "COMMAND DIR",
       .summary = "keep days of the history of a graftd or an etcd, as a continuous backup",
       .description =
           "An archive is a directory of snapshots and compressed changes. `graftd client` reads "
           "it "
           "with -from, `graftd vizor` with -archive, and `graftd export` restores any moment. It "
           "holds every secret, including the deleted ones.",
       .examples = "graftd archive run -endpoints 127.0.0.1:2379 archive\n"
                   "graftd archive status archive"});
  archive.require_subcommand();

  cli::Command& run_command = archive.add_command(
      {.name = "run",
       .operands = "DIR",
       .summary = "follow a cluster and write its archive, until interrupted",
       .description =
           "Works with graftd and with etcd 3.4 or later, and never writes to them. With "
           "authentication, it needs the user root or another administrator.",
       .examples = "graftd archive run --endpoints https://10.0.0.1:2379 --cacert ca.crt --cert "
                   "a.crt --key a.key archive"});
  RunFlags& run_flags = run_command.make_state<RunFlags>();
  declare_run_flags(run_command, run_flags);
  run_command.set_action([&](const cli::Invocation& call) { return run(run_flags, call); });

  cli::Command& status_command = archive.add_command(
      {.name = "status",
       .operands = "DIR",
       .summary = "show what can be restored, the gaps and the lag",
       .description =
           "The exit code is 1 if the archive is stale or paused, or if a file that the latest "
           "restore needs is missing, has the wrong size, or is known to be damaged.",
       .examples = "graftd archive status archive"});
  StatusFlags& flags = status_command.make_state<StatusFlags>();
  status_command
      .option("max-lag",
              flags.lag_max,
              "the archive is stale if it ends longer ago than this (default 1m)",
              parse_positive_duration)
      .placeholder("TIME");
  status_command.json_flag(flags.json, "print the result as one JSON object");
  status_command.set_action([&](const cli::Invocation& call) { return status(flags, call); });

  cli::Command& verify_command = archive.add_command(
      {.name = "verify",
       .operands = "DIR",
       .summary = "check all files of an archive or its copy, offline",
       .description = "Also compares each base with the previous one plus its segments. The exit "
                      "code is 1 if a file is damaged or missing.",
       .examples = "graftd archive verify archive"});
  verify_command.json_flag(flags.json, "print the result as one JSON object");
  verify_command.set_action([&](const cli::Invocation& call) { return verify(flags.json, call); });
}

}  // namespace graftd::archive
