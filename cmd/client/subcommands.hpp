#pragma once

#include "cmd/cli/command_spec.hpp"
#include "cmd/client/responses.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace graftd::client {

struct Subcommand {
  cli::CommandSpec spec;
  int (*run)(Context& context);  // the exit code
  bool is_read_only = false;     // so that -w may repeat it
};

const std::vector<Subcommand>& subcommands();

// ---- what they do, each in a file of its own ----

int run_put(Context& context);
int run_get(Context& context);
int run_del(Context& context);
int run_ls(Context& context);
int run_txn(Context& context);
int run_compact(Context& context);
int run_watch(Context& context);
int run_lease(Context& context);
int run_lock(Context& context);
int run_elect(Context& context);
int run_members(Context& context);
int run_leader(Context& context);
int run_status(Context& context);
int run_snapshot(Context& context);
int run_migrate(Context& context);
int run_bench(Context& context);
int run_check(Context& context);
int run_check_etcd(Context& context);

// ---- what they share ----

// What a word stands for: "-" the standard input, "@file" a file, "@@text" the text @text.
std::string read_operand(Context& context, const std::string& operand);

// get and del with -prefix.
int get_prefix(Context& context, const std::string& prefix);
int delete_prefix(Context& context, const std::string& prefix);

// A text of an answer, or bytes that were packed because they are none.
std::string bytes_field(const boost::json::object& object, std::string_view name);

// Names of the members, for a shell that completes what was typed behind `graftd client`; nothing
// when no node says them at once.
std::vector<std::string> complete_member_ids(const std::vector<std::string>& typed);

}  // namespace graftd::client
