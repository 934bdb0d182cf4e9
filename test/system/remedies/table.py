"""Every message that tells an operator to force, move, delete, restore, export or replace something.

For each alternative of a row, a test brings about the situation, waits for the message, and follows it. The cluster
must then serve every acknowledged write, also after a restart. table_test.py fails if a message has no row.
"""

from system.remedies import followers as do, situations as when
from system.remedies.deployment import DROP_IN, NODE


class Row:
    """`message` has words that identify a string literal. For a text of several literals, " ... " separates them.

    `printers` is the number of members that log the message. They follow it one by one, and in another test at once.
    """

    def __init__(self, message, situation, *alternatives, only=None, printers=1):
        self.printers = printers
        self.message = message
        self.situation = situation
        self.alternatives = alternatives
        self.modes = [only] if only else [NODE, DROP_IN]


REMEDIES = [
    # One member is in trouble, and the others serve.
    Row("but this directory does not have its data ... if this member is listed", when.wiped_member, do.replace_member,
        do.put_directory_back, only=DROP_IN),
    Row("and is exiting; to rejoin ... move {} aside{}", when.removed_member, do.replace_member),
    Row("and is exiting; to rejoin ... keep what you move aside", when.removed_majority, do.replace_member, printers=2),
    Row("or its usual -peers", when.removed_member_with_peers, do.replace_member, only=NODE),
    Row("Start the member again, or remove it", when.in_status(when.stopped_member), do.start_again, do.remove_member,
        only=DROP_IN),
    Row("start it, or run `graftd client members remove", when.long_silent_voter, do.start_again, do.run_removal,
        only=NODE),
    Row("If it is gone for good, run", when.in_status(when.other_node_at_a_lost_address), do.run_removal, only=NODE),
    Row("Remove it if it will not return", when.added_member_never_starts, do.remove_member, only=NODE),
    Row("or remove that member first", when.address_of_a_lost_member, do.remove_owner_of_address,
        do.choose_another_address, only=NODE),
    Row("replace the member that etcdctl alarm list names, then run etcdctl alarm disarm", when.corrupt_alarm,
        do.replace_alarmed_member),
    Row("a CORRUPT alarm is active", when.in_response(when.corrupt_alarm), do.replace_alarmed_member, only=NODE),
    Row("recovers what is intact", when.damaged_log_and_identity, do.replace_member),
    Row("repairs itself once the other voters", when.damaged_log_beside_a_stopped_member, do.start_again),
    Row("recovers what is intact", when.damaged_log_without_a_quorum, do.export_another_member),
    Row("recovers what is intact", when.damaged_only_member, do.export_this_member),
    Row("because it may have the last copy", when.deleted_state, do.replace_member),
    Row("because it may have the last copy", when.moved_directory, do.move_back),
    Row("because it may have the last copy", when.deleted_directories, do.save_last_copy),
    Row("If no member has intact data", when.in_status(when.no_member_has_a_state), do.export_this_member, only=NODE),
    Row("the two wait for each other", when.in_status(when.two_repairs_wait), do.replace_the_other_damaged_voter,
        only=NODE),
    Row("to recover those writes", when.forced_during_a_repair, do.export_this_member),
    Row("or else overwrite or delete these keys", when.damaged_value, do.overwrite_and_compact),
    Row("start an intact member; if there is none", when.damaged_value_that_an_entry_compares, do.export_this_member),
    Row("start the missing voters; if that", when.two_members_differ, do.keep_this_state, do.force_this_state),
    Row("to continue without those writes", when.only_member_lost_a_write, do.force_without_the_tail),
    Row("or delete this file", when.damaged_incarnations, do.put_directory_back, do.delete_damaged_file, only=NODE),
    Row("is an old copy from when", when.copy_from_when_it_was_alone, do.replace_and_keep_directory),
    Row("the cluster lacks writes that are committed", when.majority_rolled_back, do.replace_and_lose_its_writes,
        do.export_lost_writes),
    Row("`graftd export` saves the lost writes", when.majority_rolled_back_while_the_other_was_stopped,
        do.export_lost_writes),
    Row("has accepted writes or has other members", when.wiped_founder_took_writes, do.replace_and_lose_its_writes,
        do.keep_both_clusters),
    Row("where it stays", when.joins_another_cluster, do.correct_address),
    Row("where it stays", when.split_cluster, do.merge_clusters),
    Row("Keep all data directories", when.in_status(when.split_cluster), do.merge_clusters, only=NODE),
    Row("a member that does not answer may have data", when.grown_while_the_only_member_is_down,
        do.start_with_the_same_list, only=NODE),
    Row("these are separate clusters", when.restored_alone_at_its_address, do.replace_named_member,
        do.stop_other_cluster, do.give_stranger_another_address),

    # A directory is at another address.
    Row("only if the member has moved", when.moved_member, do.declare_move),
    Row("only if the member has moved", when.moved_cluster, do.declare_move, printers=3),
    Row("only if the member has moved", when.outdated_copy_of_a_stopped_cluster, do.copy_again_and_declare_move,
        printers=3),
    Row("to move that member here", when.copied_member, do.move_member_here, do.add_under_another_name),
    Row("to move that member here", when.copied_cluster, do.move_member_here, printers=3),
    Row("does not lead to this node yet", when.address_leads_nowhere, do.repair_route),
    Row("under etcd first", when.moved_etcd_member, do.update_address_on_etcd, only=DROP_IN),

    # The quorum is lost, or a force has gone wrong.
    Row("{address} has no leader; ... start the other members of its cluster", when.quorum_lost, do.start_again,
        do.force_the_survivor),
    Row("cannot be replaced while", when.wiped_member_without_a_quorum, do.force_the_survivor, only=DROP_IN),
    Row("it has no leader or cannot add a member", when.gave_up_joining, do.start_again, do.force_the_survivor,
        only=NODE),
    Row("no quorum with intact data remains", when.no_intact_quorum, do.choose_the_survivor),
    Row("No leader is elected, because a majority was rolled back", when.in_status(when.rolled_back_majority),
        do.choose_the_survivor),
    Row("would stop may have the only copy", when.forced_beside_a_rolled_back_majority, do.choose_the_survivor),
    Row("will not create an empty cluster", when.store_lost, do.start_others_and_replace),
    Row("will not create an empty cluster", when.only_store_lost, do.restore_backup, do.start_without_data),
    Row("has served no client yet", when.creator_lost, do.start_again, do.start_over, only=DROP_IN),
    Row("which run without this one", when.forced_behind_a_leader, do.remove_flag, do.force_and_lose_writes),
    Row("use that flag on", when.forced_behind_a_survivor, do.force_named_member, do.force_and_lose_writes),
    Row("move the other members' data directories aside", when.forced, do.finish_force, only=NODE),
    Row("starting each before the next", when.forced, do.finish_force, only=DROP_IN),
    Row("on the one node that you force", when.forced_with_join, do.force_without_join, only=NODE),
    Row("which has already replaced", when.forced_twice, do.replace_and_keep_directory, do.go_back_to_this_copy),
    Row("which was forced from", when.returns_after_a_force, do.replace_and_keep_directory, do.take_force_back,
        printers=2),
    Row("was removed when a new cluster was forced", when.restarted_after_an_eviction, do.start_others_and_rejoin,
        do.force_and_lose_writes),
    Row("remove {force} from the configuration", when.force_flag_left_in_place, do.remove_flag),
    Row("was set at an earlier start", when.quorum_lost_with_force_flag_in_place, do.confirm_force),
    Row("use {force} on {peer} instead", when.lagging_with_force_flag_in_place, do.force_named_member),
    Row("requires the data directory of a former member", when.forced_without_data, do.force_a_former_member),

    # Backups and exports.
    Row("Otherwise, start the first node with this command", when.restored, do.finish_restore),
    Row("Restore the same file on each member", when.restored_with_a_member_list, do.finish_restore, only=DROP_IN),
    Row("to restore several members", when.restored_without_a_name, do.restore_with_names, only=DROP_IN),
    Row("to restore to fewer members", when.restored_minority, do.start_again, do.force_this_member, only=DROP_IN),
    Row("was not restored from that backup", when.restored_into_a_live_cluster, do.replace_member,
        do.restore_all_and_lose_later_writes),
    Row("already contains a node's data", when.restored_over_data, do.move_aside_and_restore, do.restore_elsewhere,
        only=NODE),
    Row("contains a partial restore", when.interrupted_restore, do.restore_again),
    Row("ETCD_START_FROM_SNAPSHOT is not supported", when.bitnami_snapshot_variable, do.run_restore, only=DROP_IN),
    Row("stop all members and export each", when.in_export(when.lagging_member), do.restore_best_export),
    Row("the remains of an interrupted restore", when.in_export(when.interrupted_restore_of_one_member),
        do.export_another_member, only=NODE),
    Row("has not received its cluster's data yet", when.in_export(when.interrupted_join), do.export_another_member,
        only=NODE),
    Row("needs a damaged value; the first defect is", when.in_export(when.damaged_value_on_a_stopped_member),
        do.export_another_member, do.export_this_member, only=NODE),
    Row("needs a damaged value; the first defect is", when.in_export(when.damaged_value_that_an_entry_compares),
        do.export_this_member, only=NODE),
    Row("or accept the loss with", when.in_export(when.only_member_lost_a_write), do.export_this_member, only=NODE),
    Row("This file may be incomplete", when.in_salvage(when.damaged_state), do.export_another_member,
        do.restore_on_etcd, only=DROP_IN),
    Row("is intact; restore a backup", when.in_salvage(when.nothing_intact), do.restore_backup, only=NODE),

    # Space runs out.
    Row("the alarm clears below 90%", when.full_store, do.delete_keys, do.raise_quota, only=NODE),
    Row("if the store is full: ... most of it is live data", when.full_store, do.delete_keys, do.raise_quota,
        only=DROP_IN),
    Row("if live data fills the store", when.in_response(when.full_store), do.delete_keys, do.raise_quota, only=NODE),
    Row("most of it is live data", when.in_response(when.full_store), do.delete_keys, do.raise_quota, only=DROP_IN),
    Row("The NOSPACE alarm makes ... shows where they are", when.in_status(when.full_store), do.delete_keys,
        do.raise_quota),
    Row("delete keys and compact first", when.small_newcomer, do.delete_keys, do.raise_quota),
    Row("compact the history; if enough is free", when.full_disk, do.delete_keys, do.free_space),
    Row("no room for the snapshot", when.snapshot_does_not_fit, do.delete_keys, do.free_space, only=NODE),
    Row("free some space there, or delete keys", when.in_response(when.full_disk), do.delete_keys, do.free_space,
        only=NODE),

    # One directory of etcd.
    Row("it has etcd's data; start", when.etcd_directory_under_node, do.start_as_etcd_member, do.restore_elsewhere,
        only=NODE),
    Row("and then remove --enable-v2", when.etcd_with_v2_keys, do.remove_flag, only=DROP_IN),
    Row("with etcd running, remove its cause", when.etcd_with_an_alarm, do.disarm_on_etcd, only=DROP_IN),
    Row("so the log is damaged", when.etcd_log_cut_short, do.restore_database, only=DROP_IN),
    Row("give the --wal-dir that etcd had", when.etcd_log_elsewhere, do.give_wal_directory, do.restore_database,
        only=DROP_IN),
    Row("has etcd's log, but there is no", when.etcd_database_missing, do.put_directory_back, do.start_without_data,
        only=DROP_IN),
    Row("replace this member there", when.etcd_database_damaged, do.start_etcd_and_replace, only=DROP_IN),
    Row("has another log; move", when.etcd_restored_beside_its_old_log, do.restore_with_wal_directory, only=DROP_IN),
    Row("once all members serve and you have a backup", when.converted, do.delete_etcd_files, only=DROP_IN),
    Row("once all members serve and you have a backup", when.converted_cluster, do.delete_etcd_files, only=DROP_IN,
        printers=3),
    Row("graftd only reads etcd's log there ... before you restore a snapshot for etcd", when.converted_with_wal_dir,
        do.delete_log_and_move_back, only=DROP_IN),
    Row("the data of both etcd and graftd", when.data_of_both, do.move_file_out, do.keep_etcd_data, only=DROP_IN),
    Row("which may be newer than graftd's data", when.in_export(when.data_of_both), do.move_database_and_export,
        do.snapshot_with_etcd, only=DROP_IN),
    Row("unless etcd has run here since graftd did", when.damaged_fence, do.move_fence_out),
    Row("unless etcd has run here since graftd did", when.in_export(when.damaged_fence), do.move_fence_out),
    Row("was put in the place of etcd's database", when.backup_copied_over_the_fence, do.move_file_out,
        do.restore_misplaced_file, only=DROP_IN),
    Row("it has two databases of etcd", when.database_copied_over_the_fence, do.run_command, only=DROP_IN),
    Row("it has two databases of etcd", when.etcd_ran_on_a_copied_database, do.move_file_out, only=DROP_IN),
    Row("take backups with", when.fence_taken_for_a_backup, do.save_snapshot, do.export_this_member, only=DROP_IN),

    # The members of etcd do not agree on a conversion.
    Row("to convert with the other voters", when.in_check(when.running_etcd_lacks_a_voter),
        do.replace_named_member_on_etcd, do.swap_and_abandon, only=DROP_IN),
    Row("to convert with the other voters", when.in_check(when.running_etcd_has_an_odd_member),
        do.replace_named_member_on_etcd, do.swap_and_abandon, only=DROP_IN),
    Row("choose the member to keep", when.in_check(when.two_running_etcd_members_differ),
        do.replace_named_member_on_etcd, only=DROP_IN),
    Row("without voters that are lost", when.swap_with_a_dead_voter, do.start_again, do.abandon_members,
        do.go_back_to_etcd, only=DROP_IN, printers=2),
    Row("without voters that are lost ... mv -T", when.converter_lost_early, do.start_again, do.abandon_members,
        do.go_back_to_etcd, only=DROP_IN, printers=2),
    Row("graftd has not served from", when.in_export(when.converter_lost_early), do.go_back_to_etcd, only=DROP_IN),
    Row("graftd has not served from", when.in_export(when.member_lost_during_the_conversion), do.export_another_member,
        only=DROP_IN),
    Row("is still forming, and this member has its data", when.only_the_converter_remains, do.start_again,
        do.force_this_member, only=DROP_IN),
    Row("only if no majority is left", when.swap_without_a_majority, do.start_again, do.force_named_member,
        do.go_back_to_etcd, only=DROP_IN),
    Row("use that flag on", when.swap_forced_on_a_lagging_member, do.force_named_member, do.force_and_lose_writes,
        only=DROP_IN),
    Row("still runs etcd, and may have writes", when.swap_forced_beside_etcd, do.swap_the_other_and_force,
        do.stop_etcd_and_force, do.force_and_lose_writes, only=DROP_IN),
    Row("differs from that of the majority", when.odd_etcd_member, do.abandon_members, only=DROP_IN, printers=3),
    Row("no majority shows which is right", when.two_etcd_members_differ, do.abandon_all_others, only=DROP_IN),
    Row("no majority shows which is right", when.swap_forced_on_a_differing_member, do.abandon_all_others,
        only=DROP_IN),
    Row("would make a second one", when.swap_forced_after_the_quorum_was_lost, do.force_named_member, only=DROP_IN),
    Row("if that cluster is the right one", when.etcd_member_left_behind, do.replace_member, do.go_back_to_this_copy,
        only=DROP_IN),
    Row("would make a second one", when.swap_forced_twice, do.remove_flag_and_replace, do.go_back_to_this_copy,
        only=DROP_IN),
    Row("has etcd's data and this node has none", when.etcd_member_without_its_volume, do.put_directory_back,
        do.remove_on_etcd, only=DROP_IN),
    Row("a mixture of restored and live ones", when.etcd_partly_restored, do.restore_backup, do.restore_on_none,
        only=DROP_IN),
]

# Advice about an archive or a revert, which discards later writes on purpose. Each key is an entry as in NOT_REMEDIES,
# and its value names the test in test/system/e2e/archive that follows the message.
ARCHIVE_REMEDIES = {
    "viz/keys/revert: Newer Kubernetes objects stay": "live_objects_need_their_exact_key_or_the_destructive_flag",
    "cmd/restore: Stop all members, and restore it on each":
        "the_printed_command_restores_graftd_beyond_every_archived_revision",
    "cmd/node: give a bump that leads past":
        "a_bump_past_the_latest_revision_overtakes_a_store_that_is_ahead_of_the_clock",
    "store/archive: Replace it from a copy": "a_damaged_file_can_be_replaced_from_a_copy_or_moved_away",
    "viz/keys/revert: To restore one anyway": "pods_and_jobs_are_left_to_their_controllers_unless_their_keys_are_named",
    "viz/keys/revert: stop it on every control-plane node": "only_force_writes_an_object_while_the_lease_is_renewed",
    "viz/keys/revert: Use -force only if": "a_secret_with_a_retired_encryption_key_is_skipped_unless_forced",
}

# Literals that have the words of advice but are none, by reason. An entry is the start of a path, or "PATH: WORDS".
NOT_REMEDIES = {
    "Help and usage errors describe a command, and no trouble.": [
        "cmd/client/bench/options.cpp", "cmd/client/login.cpp", "cmd/client/subcommands.cpp", "cmd/client/users.cpp",
        "cmd/etcd/flags.cpp", "cmd/node/options/flags.cpp", "net/rest/openapi.cpp", "net/rest/transaction.cpp",
        "cmd/client: members takes list", "cmd/client: pass -to 1", "cmd/restore: inspect or restore a backup",
        "cmd/restore: store.backup", "cmd/restore: applies the node's whole log", "cmd/restore: choose another file",
        "store/etcd: see `graftd export --help`", "cmd/archive: the oldest history beyond this size",
        "cmd/client/options.cpp: with an empty prefix", "cmd/client: The prefix is empty",
        "cmd/client: delete live Kubernetes objects",
        "cmd/archive: An archive is a directory", "cmd/restore: -salvage applies only"],
    "The advice is about a setting, a header or a certificate, and touches no data, directory or member.": [
        "cmd/cert/", "net/tls/", "cmd/node/options/certificates.cpp", "cmd/etcd/config_file.cpp",
        "cmd/etcd/settings.cpp", "cmd/etcd: remove these flags", "cmd/etcd: remove the variable",
        "cmd/node: can impersonate this node", "cmd/node: from -listen-client", "cmd/node: -insecure accepts",
        "cmd/node/preflight/preflight.cpp: replace the file", "net/grpc: the Origin header"],
    "The advice is about Kubernetes. archive_kubernetes_test.py follows it.": [
        "viz/keys/revert: Pause Kubernetes first"],
    "A test tool speaks of its own faults and keys.": [
        "cmd/chaos/", "net/rest/chaos.cpp"],
    "A scenario acts only on simulated servers.": ["viz/raft/lessons/", "viz/raft/scenarios/", "viz/raft/sim/"],
    "The caller is asked to make its own request smaller.": [
        "core/replica/requests/admission_control.cpp: delete some of them",
        "core/replica/base/errors.cpp: fewer overlapping ranges"],
    "The word is part of a statement or a name, and not of an instruction.": [
        "cmd/demo: export ",
        "viz/keys/revert: {} to restore", "cmd/node: after the move, a job", "cmd/node: has no further effect",
        "cmd/node: has replaced th", "cmd/node: names this member, so", "cmd/node: the day of the move",
        "cmd/node: the force flag", "cmd/node: this node will replace member", "cmd/node/log: member rejoined",
        "cmd/restore: an export needs room", "cmd/restore: graftd restore: warning:",
        "core/formation: on a partial restore", "core/kv: remove member", "core/kv: since a restore",
        "core/replica: a put or a delete", "net/service: does not move", "store/etcd: cannot replace",
        "store/log: delete it)", "store/state: check after the restore", "store/archive: changed during the export",
        "cmd/restore: graftd export: ", "store/archive: an archiver began", "cmd/archive: to rule out a restore",
        "cmd/archive: latest restore needs", "cmd/archive: cannot remove expired",
        "viz/keys/revert: WARNING: Overwriting"],
}
