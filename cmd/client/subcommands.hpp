#pragma once

#include "cmd/cli/command_spec.hpp"
#include "cmd/client/responses.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace graftd {

struct ClientVerb {
  CommandSpec spec;
  int (*run)(ClientRun& run);  // the exit code
  bool only_reads = false;     // so that -w may repeat it
};

const std::vector<ClientVerb>& client_verbs();

// ---- what they do, each in a file of its own ----

int put_keys(ClientRun& run);
int get_keys(ClientRun& run);
int delete_key(ClientRun& run);
int list_keys(ClientRun& run);
int run_transaction(ClientRun& run);
int compact_history(ClientRun& run);
int watch_keys(ClientRun& run);
int manage_leases(ClientRun& run);
int hold_lock(ClientRun& run);
int stand_for_election(ClientRun& run);
int manage_members(ClientRun& run);
int lead(ClientRun& run);
int show_status(ClientRun& run);
int manage_snapshots(ClientRun& run);
int migrate(ClientRun& run);
int load_cluster(ClientRun& run);
int check_consistency(ClientRun& run);
int check_etcd_api(ClientRun& run);

// ---- what they share ----

// What a word stands for: "-" the standard input, "@file" a file, "@@text" the text @text.
std::string read_word(ClientRun& run, const std::string& word);

// get and del with -prefix.
int get_prefix(ClientRun& run, const std::string& prefix);
int delete_prefix(ClientRun& run, const std::string& prefix);

// A text of an answer, or bytes that were packed because they are none.
std::string bytes_in(const boost::json::object& cell, std::string_view name);

// Names of the members, for a shell that completes what was typed behind `graftd client`; nothing
// when no node says them at once.
std::vector<std::string> members_to_offer(const std::vector<std::string>& typed);

}  // namespace graftd
