"""The end-to-end tests of the short tier, which touch every subcommand and every guarantee.

They are short_test.py and the tests that these tables name. All other tests belong to the extended tier. A test that is
named here must not bound a latency or a rate, and must not need a browser or a real etcd.
"""

import itertools

# Shell commands that run in this order beside one node. Each must succeed, and its output must match the pattern.
COMMANDS = [
    ("version", r"^graftd \d"),
    ("help client put", "Usage: graftd client put"),
    ("man client", r"\.TH"),
    ("completion bash", "complete "),
    ("completion zsh", "compdef"),
    ("completion fish", "complete "),
    ("cert new more n0", "n0"),
    ("cert renew more", "n0"),
    ("cert show more", "n0"),
    ("client put app/color blue", ""),
    ("client put app/color red", ""),
    ("client history app/color", "(?s)blue.*red|red.*blue"),
    ("client revert app/ -to 2 -yes", "app/color"),
    ("client get app/color", "^blue$"),
    ("""client txn <<< '{"then": [{"get": "app/color"}]}'""", "blue"),
    ("client ls app/", "app/color"),
    ("client du", "app/"),
    ("client top", "app/"),
    ("client lock name -- echo locked", "locked"),
    ("client elect name -- echo elected", "elected"),
    ("client lease grant 1h | tee lease", r"^\w+$"),
    ("client lease list | grep -c $(<lease)", "^1$"),
    ("client lease show $(<lease)", "1h"),
    ("client lease renew $(<lease)", ""),
    ("client lease revoke $(<lease)", ""),
    ("client bench -count 20 -keys 2", "writes"),
    ("client snapshot save backup", "backup"),
    ("client del app/color", ""),
    ("client compact", ""),
    ("client snapshot inspect backup -o json", '"keys":1,'),
    ("etcdutl snapshot status backup -w json", '"totalKey"'),
    ("etcdutl snapshot restore backup --data-dir for-etcd && ls for-etcd", "member"),
    ("restore -json -id new backup restored", '"keys":1,'),
    ("export restored exported", "exported"),
    ("node check -id new restored || test $? = 1", "restored"),  # It also judges the machine.
    ("client status", "node0"),
    ("client leader", "node0"),
    ("client members add node1 127.0.0.1:1 learner", ""),
    ("client members list", "node1"),
    ("chaos partition node1 -on node0", "partition between node0 and node1"),
    ("chaos split node0", "partition between node0 and node1"),
    ("client members remove node1", ""),
    # Exit code 3 means no privilege, and 4 no kernel support. Without tc, netem cannot be tried.
    ("chaos doctor || [[ $? = [34] ]]", "netem|there is no tc command"),
    ("chaos corrupt 1% -dev lo -force -dry-run", "netem .* corrupt 1%"),
    ("chaos rate 1mbit -dev lo -force -dry-run", "netem .* rate 1mbit"),
    ("chaos delay 1ms -on node0", "delay"),
    ("chaos loss 1% -on node0", "loss"),
    ("chaos duplicate 1% -on node0", "duplicate"),
    ("chaos reorder 1% -delay 1ms -on node0", "reorder"),
    ("chaos isolate node0", "partition between node0 and every peer"),
    ("chaos status -on cluster", "delay"),
    ("chaos clear -on cluster", "ended"),
    ("client user set admin admin", ""),
    ("client role set reader read=app/", ""),
    ("client role list", "reader"),
    ("client user set ann reader", ""),
    ("client user password ann <<< long-enough", ""),
    ("client user list", "ann"),
    ("client login ann <<< long-enough", "ann"),
    ("client logout", ""),
    ("client token new ann > token", ""),
    ("client token list", "ann"),
    ("client token revoke $(<token)", ""),
    ("client user remove ann", ""),
    ("client role remove reader", ""),
    ("vizor token tokens ann view && cat tokens", "ann"),
    ("chaos pause node0", "pause"),
    ("chaos resume node0", "resume"),
    ("chaos kill node0", "kill"),
    ("vizor check node0.out", "violat"),
]

# The subcommands that keep running, or that need several nodes.
SUBCOMMANDS = {
    **dict.fromkeys(("demo", "chaos restart"), "a_program_keeps_its_data_through_the_restart_of_every_node"),
    "node": "a_single_node_bootstraps_a_cluster_and_persists_writes",
    "etcd": "a_link_named_etcd_runs_from_a_yaml_file_and_notifies_systemd",
    **dict.fromkeys(("archive run", "archive status", "archive verify"),
                    "an_archive_brings_back_a_deleted_key_after_a_compaction"),
    "client watch": "a_command_runs_for_each_change",
    "client leader transfer": "leadership_is_transferred_to_the_requested_node",
    "client members promote": "a_learner_follows_until_it_is_promoted",
    "chaos damage": "a_member_that_keeps_failing_stays_out_until_its_restart",
    "vizor serve": "a_killed_vizor_reloads_its_event_log",
    "vizor replay": "vizor_replays_the_events_of_a_node",
    "vizor lessons": "only_a_lesson_without_a_rule_breaks_an_invariant",
    "chaos clients": "a_late_write_overwrites_a_later_one",
}

# By their numbers in docs/reference/guarantees.md.
GUARANTEES = {
    1: ["S15_K5_no_acknowledged_write_is_lost_when_leaders_are_killed", "writes_survive_a_restart_of_all_nodes"],
    2: ["H1_concurrent_conditional_increments_lose_no_update", "a_minority_serves_only_local_reads"],
    3: ["K1_a_repeated_write_is_applied_once", "K4_a_repeated_write_is_deduplicated_after_all_nodes_restart"],
    4: ["R4_a_resumed_leader_does_not_serve_a_stale_read"],
    5: ["a_corrupt_log_is_rejected_and_left_unchanged", "M16_a_node_with_a_wiped_directory_rejoins_as_a_voter"],
    6: ["R1_an_isolated_leader_steps_down_and_its_uncommitted_writes_are_discarded",
        "S1_a_lagging_follower_catches_up_from_a_snapshot"],
    7: ["a_watch_beyond_the_memory_for_long_keys_is_rejected_alone"],
    8: ["H6_a_watch_delivers_each_revision_once_while_leaders_are_killed"],
    9: ["keys_are_deleted_with_their_lease"],
    10: ["the_header_of_a_historical_read_has_the_current_revision",
         "no_revision_or_lease_id_is_repeated_after_restoring_a_backup_twice"],
}

SHORT_TESTS = {f"test_{name}" for name in itertools.chain(SUBCOMMANDS.values(), *GUARANTEES.values())}
