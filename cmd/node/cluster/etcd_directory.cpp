#include "cmd/node/cluster/etcd_directory.hpp"

#include "cmd/cli/quoting.hpp"

#include <fmt/core.h>

#include <filesystem>
#include <system_error>

namespace graftd::node {
namespace {

// Returns true if `directory` is the one that etcd calls "member".
bool is_member_directory(const std::string& directory) {
  std::error_code ignored;
  return std::filesystem::exists(directory + "/snap/db", ignored);
}

// Returns the flags with which etcdctl reaches the etcd that ran with the settings of `options`.
std::string etcdctl_flags(const Options& options) {
  if (options.client_urls.empty()) {
    return "";
  }
  const std::string& url = options.client_urls.front();
  std::string flags = " --endpoints=" + cli::shell_quote(url);
  if (const tls::Files& pem = options.client_tls; url.starts_with("https") && !pem.ca.empty()) {
    flags += fmt::format(" --cacert={} --cert={} --key={}",
                         cli::shell_quote(pem.ca),
                         cli::shell_quote(pem.certificate),
                         cli::shell_quote(pem.key));
  }
  return flags;
}

// A directory has the data of both servers after a return to etcd, or after etcd was started on it
// by mistake. Only the operator knows which data is current.
std::string choice_between_stores(const std::string& directory) {
  std::error_code ignored;
  if (!std::filesystem::exists(directory + "/raft.db", ignored)) {
    return "";
  }
  return fmt::format(
      "The directory also contains graftd's data. To continue with graftd's data, move {0}/member\n"
      "out of the directory. To migrate etcd's data instead, first set graftd's files aside:\n"
      "    find {0}/ -maxdepth 1 -type f -exec mv -t \"$(mktemp -d {0}/graftd.XXXX)\" {{}} +\n",
      cli::shell_quote(directory));
}

}  // namespace

bool has_etcd_data(const std::string& directory) {
  const auto may_exist = [&](const char* name) {
    std::error_code error;
    return std::filesystem::exists(directory + name, error) ||
           error == std::errc::permission_denied;
  };
  std::error_code ignored;
  return is_member_directory(directory) ||
         (std::filesystem::is_directory(directory + "/member", ignored) &&
          (may_exist("/member/wal") || may_exist("/member/snap")));
}

std::string etcd_data_message(const std::string& directory) {
  return fmt::format(
      "{} contains etcd's data, which graftd cannot use in place, and was not modified; migrate it "
      "with `etcdctl snapshot save` and `graftd restore`",
      directory);
}

std::string migration_steps(const Options& options) {
  if (is_member_directory(options.data_directory)) {
    return "The parent of this directory is etcd's data directory. Start graftd on the parent to "
           "see the steps.";
  }
  const bool on_each = options.policy.restores_every_member;
  const std::string steps = fmt::format(
      "1. Run etcd again, stop the applications that write, and save one snapshot, adding the\n"
      "   endpoint and credentials that etcdctl needs. If etcd had one member and was stopped\n"
      "   cleanly, a copy of {0}/member/snap/db serves as the snapshot.\n"
      "    etcdctl{1} snapshot save etcd-snapshot.db\n"
      "2. Stop etcd on all members. {2}:\n"
      "    graftd restore -id {3} etcd-snapshot.db {0} &&\n"
      "    chown -R --reference={0}/member {0} &&\n"
      "    mv {0}/member {0}/member.etcd\n"
      "3. {4}.",
      cli::shell_quote(options.data_directory),
      etcdctl_flags(options),
      on_each ? "Restore the same snapshot on each, with its own name and directory"
              : "Restore the snapshot on the first node",
      cli::shell_quote(options.id.text.empty() ? "NAME" : options.id.text),
      on_each ? "Start graftd on all members, with their unchanged flags"
              : "Start that node, and let the others join it with empty data directories");
  return choice_between_stores(options.data_directory) + steps;
}

}  // namespace graftd::node
