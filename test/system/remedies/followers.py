"""Each follower takes one alternative that a message offers, and fails if the message does not offer it.

Paths, flags and commands come from the printed text. Beyond that, an operator knows the members' usual flags, where the
backup is, and how to add and remove a member, and starts the members again when the remedy is complete.

A follower runs for each member that prints the message, unless it is marked with @for_the_cluster. It yields between
its steps, so that a test can take them on all of those members at once.
"""

import os
import re
import shutil
import signal

from harness import ETCD, real_etcdutl, wait_until
from system.remedies.deployment import NODE, Advice, Deployment, forwarding
from system.remedies.situations import boot_alone, roll_back

FORCE_FLAG = r"(--?force-new-cluster)"
ABANDON_FLAG = r"((?:-abandon-members|GRAFTD_ABANDON_MEMBERS)=\w+(?:,\w+)*)"
MOVE_FLAG = r"((?:-moved-from|GRAFTD_MOVED_FROM)=[\d.:]+)"
KEEP = "keep .* may have the only copy of some writes"
FOR_THE_CLUSTER = set()


def for_the_cluster(follow):
    """Marks a remedy that is the same on every member: it covers all members, names one, or says to choose one."""
    FOR_THE_CLUSTER.add(follow)
    return follow


def accept_loss(cluster, advice, warning):
    advice.says(warning)
    cluster.acknowledged -= cluster.at_risk


def clear_directories(cluster, members):
    for member in members:
        if os.path.exists(member.halt().directory):
            cluster.move_aside(member.directory)


def give_up_stopped_members(cluster, advice):
    cluster.give_up(*(member for member in cluster.others(advice.member) if not member.alive()))


@for_the_cluster
def start_again(cluster, advice):
    advice.says(r"[Ss]tart (it|the member again|the other|all voters|graftd on the data directory of each)")
    cluster.boot()


# Members.


def replace_member(cluster, advice):
    """The most common remedy. It removes the member first only if the message says so."""
    member = advice.member.halt()
    directory = advice.says(r"move (?:(/\S+)|its data directory) aside") or member.directory
    advice.says("start this node with -join|add it (again|to the existing cluster)")
    if re.search(r"[Rr]emove (it|th[\w ]+ member), move|run `etcdctl member remove`", advice.text):
        cluster.remove(member)
    cluster.move_aside(directory)
    yield
    if "or its usual -peers" in advice.text and cluster.list_flag() in member.usual_flags:
        member.boot()
    else:
        cluster.add(member)


@for_the_cluster
def replace_named_member(cluster, advice):
    advice.says(KEEP)
    yield from replace_member(cluster, advice.about(cluster.named(advice.says(r"if (\w+) only reuses"))))


def replace_the_other_damaged_voter(cluster, advice):
    advice.says("If another voter does not start .* replace that one")
    other, = (member for member in cluster.others(advice.member) if "repairs itself once" in member.last_log())
    cluster.remove(other.halt())
    cluster.move_aside(other.directory)
    cluster.add(other)


def replace_and_keep_directory(cluster, advice):
    advice.says(KEEP)
    yield from replace_member(cluster, advice)


def remove_member(cluster, advice):
    advice.says(r"[Rr]emove it\b")
    cluster.give_up(advice.member)
    cluster.shell(f"graftd client members remove {advice.member.name}")


def run_removal(cluster, advice):
    cluster.give_up(advice.member)
    cluster.shell(advice.says("run `(.*?)`"))


def remove_owner_of_address(cluster, advice):
    cluster.shell("graftd client members remove " + advice.says(r"address of member (\w+);.* remove that member"))
    cluster.boot()


def choose_another_address(cluster, advice):
    owner = cluster.named(advice.says(r"address of member (\w+); choose another address"))
    advice.member.change_peer_address().boot().header()
    cluster.members.append(owner.boot())


@for_the_cluster
def replace_alarmed_member(cluster, advice):
    alarmed = re.search(r"memberID:(\d+)", cluster.shell(advice.says("(etcdctl alarm list)")))[1]
    member = next(one for one in cluster.members if int(cluster.listed_id(one), 16) == int(alarmed))
    advice.says("replace the member")
    cluster.remove(member)
    cluster.add(member.wipe())
    disarm(cluster, advice)


def put_directory_back(cluster, advice):
    advice.says("check --data-dir|the right volume|Restore an intact copy|or on none")
    cluster.stop()
    roll_back(advice.member)
    cluster.boot()


@for_the_cluster
def restore_on_none(cluster, advice):
    put_directory_back(cluster, advice)


def move_back(cluster, advice):
    advice.says("move it back")
    os.rename(advice.member.kept_copy, advice.member.directory)
    wait_until("the recovery", lambda: advice.member.status()["disk_space"] == "enough")


@for_the_cluster
def save_last_copy(cluster, advice):
    member, cluster.backup = advice.member, cluster.path("last.db")
    wait_until("the loss of the leader", lambda: not member.status().get("leader"))
    commands = advice.says("save a backup from this member with `(.*?)` or `(.*?)`, and restore that on all members")
    cluster.give_up(*cluster.others(member))
    for command in commands:
        cluster.shell(f"{command} {cluster.backup}")
    cluster.members = list(cluster.machines)
    restore_cluster(cluster)


def delete_damaged_file(cluster, advice):
    os.unlink(advice.says(r"(/\S+) is damaged.* delete this file"))
    advice.says("stops a cluster of two voters until you force it")
    choose_the_survivor(cluster, Advice(advice.member.boot()).read("Choosing the survivor"))


def start_others_and_replace(cluster, advice):
    advice.says("start the other members and restart this node; only if it still does not join, move")
    yield from start_others_and_rejoin(cluster, advice)


def start_others_and_rejoin(cluster, advice):
    advice.member.halt()
    for member in [other.boot() for other in cluster.others(advice.member)]:
        member.header()
    yield from replace_member(cluster, advice)


def start_without_data(cluster, advice):
    cluster.stop()
    cluster.move_aside(advice.says(r"(/\S+) (?:has etcd's log|belonged to a cluster).* aside.* start without data"))
    cluster.acknowledged.clear()
    cluster.boot()


@for_the_cluster
def start_over(cluster, advice):
    advice.says("stop all nodes, move their directories aside and start them again")
    clear_directories(cluster, cluster.members)
    cluster.boot()


@for_the_cluster
def stop_other_cluster(cluster, advice):
    advice.says("stop the members of the other")
    cluster.give_up(*cluster.others(advice.member))


@for_the_cluster
def give_stranger_another_address(cluster, advice):
    stranger = cluster.named(advice.says(r"if (\w+) only reuses a member's address, give it another one"))
    cluster.remove(stranger)
    stranger.change_peer_address().boot().assert_has(cluster.acknowledged)
    cluster.members.remove(stranger)


@for_the_cluster
def start_with_the_same_list(cluster, advice):
    names, flag = advice.says(r"\| waiting for ([\d.:,]+).* start them with the same (\S+) and TLS")
    for member in map(cluster.named, names.split(",")):
        member.boot(next(word for word in advice.member.usual_flags if word.startswith(flag)))


@for_the_cluster
def merge_clusters(cluster, advice):
    """Follows "Merging two clusters" in the guide, and keeps the cluster of the first member."""
    advice.says("[Kk]eep all data directories.* back up both clusters, and merge them")
    kept = cluster.members[0]
    leaving = [one for one in cluster.members if one.header()["cluster_id"] != kept.header()["cluster_id"]]
    cluster.shell(f"graftd client -endpoints {kept.client_address} snapshot save -local kept.backup")
    cluster.shell(f"graftd client -endpoints {leaving[0].client_address} snapshot save -local other.backup")
    clear_directories(cluster, leaving)
    cluster.shell("graftd client revert -deleted -from other.backup -yes key/")
    for member in leaving:
        member.usual_flags.clear()
        cluster.add(member)


def correct_address(cluster, advice):
    advice.says("if that cluster is unrelated, restart this node without its address")
    boot_alone(advice.member).header()
    cluster.members.remove(advice.member)


# Addresses.


def repair_route(cluster, advice):
    assert not re.search(MOVE_FLAG, advice.text)
    member = cluster.named(advice.says(r"(\S+) does not lead to this node yet.* check DNS.* headless Service"))
    with forwarding(member.raft_port, member.hidden_port):
        member.assert_has(cluster.acknowledged)


def declare_move(cluster, advice):
    address_flag, list_flag, move = advice.says(r"new address in (\S+), .* all members in (\S+), and " + MOVE_FLAG)
    assert any(word.startswith(address_flag) for word in advice.member.process.args)
    advice.member.halt()
    yield
    advice.member.boot(f"{list_flag}={cluster.list_flag().partition('=')[2]}", move)


def copy_again_and_declare_move(cluster, advice):
    member = advice.member.halt()
    if "copy its directory again" in advice.text:
        shutil.copytree(member.directory.removesuffix(".kept"), member.wipe().directory, symlinks=True)
    yield from declare_move(cluster, advice)


def move_member_here(cluster, advice):
    address, move = advice.says(r"is running at (\S+); .* stop it for good, .*start this node with " + MOVE_FLAG)
    original = cluster.named(address)
    cluster.give_up(original)
    yield
    if "copy its directory again" in advice.text:
        shutil.copytree(original.directory, advice.member.wipe().directory, symlinks=True)
    advice.member.boot(move)
    yield
    advice.member.header()


def add_under_another_name(cluster, advice):
    advice.says("to add a member, use an empty directory and another name")
    advice.member.wipe().name = "another"
    advice.member.settings.clear()
    cluster.add(advice.member)


def update_address_on_etcd(cluster, advice):
    name, command = advice.says(r"has registered (\w+) at .* run `(.*?)` under etcd first")
    cluster.stop()
    cluster.run(ETCD, *cluster.others(advice.member))
    member_id = re.search(rf"(\w+), started, {name},", cluster.shell("etcdctl member list"))[1]
    cluster.shell(f"{command} {member_id} --peer-urls={advice.member.peer_url}")
    swap_from_etcd(cluster)


# Force.


def force(cluster, member, *flags):
    """Forces `member`, and follows the hint in its log."""
    member.boot(*flags).header()
    finish_force(cluster, Advice(member).read("forced a new single-member cluster"))


def finish_force(cluster, advice):
    address = advice.says(r"directories aside and (?:start them with -join (\S+);|add them again with `etcdctl member)")
    clear_directories(cluster, cluster.others(advice.member))
    for other in cluster.others(advice.member):
        other.boot(*([f"-join={address}"] if address else cluster.register(other))).header()
    remove_flag(cluster, advice)


def remove_flag(cluster, advice):
    flag = advice.says(r"remove (?:(--?[a-z][\w-]+)|that flag)") or advice.says(FORCE_FLAG)
    kept = [word for word in advice.member.last_flags if word.partition("=")[0].lstrip("-") != flag.lstrip("-")]
    assert len(kept) < len(advice.member.last_flags), f"{advice.member} does not have {flag}"
    advice.member.boot(*kept)


def force_without_join(cluster, advice):
    remove_flag(cluster, advice)
    finish_force(cluster, Advice(advice.member).read("forced a new single-member cluster"))


def remove_flag_and_replace(cluster, advice):
    remove_flag(cluster, advice)
    yield from replace_member(cluster, Advice(advice.member).read("if that cluster is the right one"))


def force_this_member(cluster, advice):
    cluster.stop()
    force(cluster, advice.member, advice.says("one .*?with " + FORCE_FLAG))


@for_the_cluster
def choose_the_survivor(cluster, advice):
    """Follows that section of the guide: after a rollback, the keys in the exports decide."""
    advice.says('stop all members, and then follow "Choosing the survivor"')
    cluster.stop()

    def exported_keys(member):
        cluster.shell(f"graftd export {member.directory} {member.name}.backup")
        return len(cluster.shell(f"graftd client ls -from {member.name}.backup").splitlines())
    force(cluster, max(cluster.members, key=exported_keys), cluster.force_flag)


def force_a_former_member(cluster, advice):
    flag = advice.says(FORCE_FLAG + " requires the data directory of a former member")
    force(cluster, cluster.others(advice.member)[0], flag)


@for_the_cluster
def force_named_member(cluster, advice):
    names = advice.says(r"use .* on (\w+) instead|restart (\w+), which has the best log")
    give_up_stopped_members(cluster, advice)
    force(cluster, cluster.named(next(filter(None, names))), advice.says(FORCE_FLAG))


def force_the_survivor(cluster, advice):
    """Follows "Recovering from permanent loss of quorum" in the guide. The message names the only survivor."""
    address = advice.says(r"([\d.]+:\d+)(?:: it)? has no leader.* as docs/operations/disaster-recovery.md describes")
    give_up_stopped_members(cluster, advice)
    force(cluster, cluster.named(address), cluster.force_flag)


def force_and_lose_writes(cluster, advice):
    accept_loss(cluster, advice, "lose (those|the later) writes")
    force(cluster, advice.member, *advice.member.last_flags, advice.says(r"(?:add|set) (\S+=\S+)"))


def stop_etcd_and_force(cluster, advice):
    accept_loss(cluster, advice, "to lose those writes, stop it")
    cluster.named(advice.says(r"(\S+) still runs etcd")).halt()
    force(cluster, advice.member, *advice.member.last_flags)


def swap_the_other_and_force(cluster, advice):
    Advice(cluster.named(advice.says(r"(\S+) still runs etcd.* start graftd there")).boot()).read("found etcd's data")
    force_named_member(cluster, Advice(advice.member.boot(*advice.member.last_flags)).read("would discard"))


def confirm_force(cluster, advice):
    force(cluster, advice.member, *advice.member.last_flags, advice.says(r"restart this one with (\S+=\w+)"))


def go_back_to_this_copy(cluster, advice):
    cluster.named(advice.says(r"(\S+) (?:already )?runs cluster .* stop that cluster")).halt()
    if cluster.force_flag in advice.member.last_flags:
        force(cluster, advice.member, cluster.force_flag, *re.findall(r"and add (\S+=\w+)", advice.text))
    else:
        force_named_member(cluster, Advice(advice.member.boot()).read("only if no majority is left"))


@for_the_cluster
def take_force_back(cluster, advice):
    forced = cluster.named(advice.says(r"(\w+) at \S+ runs cluster .* if that was a mistake, stop it")).halt()
    for member in [other.boot() for other in cluster.others(forced)]:
        member.header()
    cluster.give_up(forced)
    cluster.shell(f"graftd client members remove {forced.name}")


def overwrite_and_compact(cluster, advice):
    member = advice.member
    member.put(advice.says('value for key "(.*?)"').encode())
    member.call("kv/compaction", revision=member.header()["revision"])
    member.wait_log("repaired this member")


@for_the_cluster
def keep_this_state(cluster, advice):
    state = advice.says(r"stop all members, export each.* move (\S+) aside on each other one, start them all")
    cluster.stop()
    for member in cluster.members:
        export(cluster, member)
    for member in cluster.others(advice.member):
        os.rename(os.path.join(member.directory, state), cluster.path(f"{member}.state"))
    cluster.boot()
    for member in cluster.others(advice.member):
        member.wait_log("repaired this member")
    disarm(cluster, advice)


@for_the_cluster
def force_this_state(cluster, advice):
    cluster.stop()
    force(cluster, advice.member, advice.says("restart the one you keep once with " + FORCE_FLAG))
    disarm(cluster, advice)


def force_without_the_tail(cluster, advice):
    accept_loss(cluster, advice, "without those writes")
    force(cluster, advice.member, advice.says("start it once with " + FORCE_FLAG))


def replace_and_lose_its_writes(cluster, advice):
    accept_loss(cluster, advice, "lacks writes that are committed in|without those writes")
    advice.says(KEEP + "|saves the lost writes from the old directory")
    yield from replace_member(cluster, advice)


def export_lost_writes(cluster, advice):
    advice.member.wait_exit()
    export(cluster, advice.member, advice.says("`(graftd export)` saves the lost writes"))
    with Deployment(cluster.mode) as rescue:
        rescue.backup = cluster.backup
        rescue.plan(1)
        restore_cluster(rescue)
        rescue.members[0].assert_has(cluster.at_risk)
    yield from replace_and_lose_its_writes(cluster, advice)


def keep_both_clusters(cluster, advice):
    member = advice.member
    member.boot(advice.says("to keep both clusters, start once with " + FORCE_FLAG)).header()
    member.boot().assert_has(cluster.at_risk)
    cluster.acknowledged -= cluster.at_risk
    cluster.members.remove(member)
    cluster.shell(f"graftd client members remove {member.name}")


# Backups and exports.


@for_the_cluster
def restore_backup(cluster, advice):
    advice.says("[Rr]estore (a backup|a snapshot|the same file)")
    restore_cluster(cluster)


def restore_cluster(cluster):
    """Restores the backup on the first member, and follows the command's output."""
    clear_directories(cluster, cluster.members)
    first = cluster.members[0]
    finish_restore(cluster, Advice.of_command(first, first.restore_command()).read("Restored "))


def finish_restore(cluster, advice):
    first, others = advice.member, cluster.others(advice.member)
    if cluster.mode == NODE:
        first.name, first.directory = advice.says(r"graftd node -id (\S+) (\S+)")
        first.boot()
        for member in others:
            cluster.add(member)
        return
    advice.says("[Rr]estore the same file on (every|each) member")
    flags = "".join(re.findall(r"with (-initial-cluster \S+),", advice.text))
    for member in others:
        cluster.shell(member.restore_command(flags))
    cluster.boot()


def restore_all_and_lose_later_writes(cluster, advice):
    accept_loss(cluster, advice, "lose the writes since the backup")
    restore_backup(cluster, advice)


def restore_with_names(cluster, advice):
    flag = advice.says(r"give each its (--\w+)")
    advice.member.wipe()
    for member in cluster.members:
        cluster.shell(f"graftd etcdutl snapshot restore {cluster.backup} --data-dir {member.directory} {flag} {member}")
    cluster.boot()


def restore_again(cluster, advice):
    advice.says("run it again")
    finish_restore(cluster, Advice.of_command(advice.member, advice.member.restore_command()).read("Restored "))


def move_aside_and_restore(cluster, advice):
    cluster.move_aside(advice.says(r"(\S+) already contains .* move it aside"))
    cluster.shell(advice.member.restore_command())
    cluster.boot()


def restore_elsewhere(cluster, advice):
    advice.says("choose an empty directory|restore a snapshot into another directory")
    advice.member.halt().directory += "-new"
    cluster.shell(advice.member.restore_command())
    cluster.boot()


def run_restore(cluster, advice):
    cluster.shell(advice.says("`(graftd restore .*?)`").replace("SNAPSHOT", cluster.backup))
    advice.member.boot()


def restore_database(cluster, advice):
    advice.says("pass the database to `graftd restore`")
    cluster.backup = shutil.copy(advice.member.database, cluster.directory)
    restore_cluster(cluster)


def export(cluster, member, command="graftd export"):
    """Makes the member's export the backup, and returns the command's output."""
    cluster.backup = cluster.path(f"{member}.export")
    return cluster.shell(f"{command} {member.halt().directory} {cluster.backup}")


def export_this_member(cluster, advice):
    export(cluster, advice.member, advice.says("`(graftd export.*?)`"))
    restore_cluster(cluster)


def export_another_member(cluster, advice):
    advice.says("export another member|export the other members|prefer the export of an undamaged member")
    export(cluster, cluster.others(advice.member)[0])
    restore_cluster(cluster)


def restore_best_export(cluster, advice):
    advice.says("stop all members and export each. Take the file with the highest term and, .* the highest index")
    cluster.stop()
    files = {}
    for member in cluster.members:
        position = re.search(r"term (\d+), index (\d+)", export(cluster, member)).groups()
        files[tuple(map(int, position))] = cluster.backup
    cluster.backup = files[max(files)]
    restore_cluster(cluster)


def restore_on_etcd(cluster, advice):
    bump, mark = advice.says(r"On etcd, restore it with (\S+) and (\S+)\.")
    flags = [f"{bump}=1000000", mark] if bump in real_etcdutl("snapshot", "restore", "--help").stdout else []
    cluster.stop()
    for member in cluster.members:
        member.restore(cluster.path(advice.says(r"at revision \d+ to (\S+)\.")), *flags)
    swap_from_etcd(cluster)


# Space.


def disarm(cluster, advice):
    for command in re.findall("etcdctl (?:defrag|alarm disarm)", advice.text):
        cluster.shell(command)


@for_the_cluster
def delete_keys(cluster, advice):
    advice.says("[Dd]elete keys")
    client = f"graftd client -endpoints {cluster.members[0].client_address}"
    cluster.shell(f"{client} del -prefix junk/")
    if re.search("[Dd]elete keys and [^,.;]*compact", advice.text):
        cluster.shell(f"{client} compact")
    disarm(cluster, advice)
    cluster.boot()


@for_the_cluster
def raise_quota(cluster, advice):
    flag = advice.says(r"raise `?(-[\w-]+)|raise the quota|a larger quota") or cluster.quota_flag
    for member in cluster.members:
        member.usual_flags = [word for word in member.usual_flags if "quota" not in word] + [f"{flag}={64 << 20}"]
        member.boot().header()
    wait_until("the new quota",
               lambda: cluster.attempt("graftd client status").stdout.count("/64MiB") == len(cluster.members))
    disarm(cluster, advice)


def free_space(cluster, advice):
    advice.says("[Ff]ree (some )?space")
    cluster.disk.free()


# Directories of etcd.


def swap_from_etcd(cluster, *flags):
    """Asserts that etcd serves all acknowledged writes, adds some, and starts graftd in its place."""
    for member in cluster.members:
        if not member.alive():
            member.start_as(ETCD, *flags)
    cluster.write_to_all()
    cluster.stop(signal.SIGTERM)
    cluster.boot()


def start_as_etcd_member(cluster, advice):
    cluster.mode = advice.says(r"start `graftd (\w+)` on it with etcd's flags")
    advice.member.boot()


def disarm_on_etcd(cluster, advice):
    command = advice.says("with etcd running, .* run `(.*?)`, and put any key before you stop it with SIGTERM")
    advice.member.halt().start_as(ETCD).header()
    cluster.shell(command)
    swap_from_etcd(cluster)


def give_wal_directory(cluster, advice):
    advice.member.usual_flags.append(advice.says(r"give the (\S+) that etcd had") + "=wal")
    advice.member.boot()


def replace_on_etcd(cluster, member):
    """A running member stops only after its removal, which may need its vote."""
    cluster.members.remove(member)
    cluster.shell(f"etcdctl member remove {cluster.listed_id(member)}")
    cluster.members[0].write()
    cluster.members.append(member.wipe().start_as(ETCD, *cluster.register(member)))
    swap_from_etcd(cluster)


def start_etcd_and_replace(cluster, advice):
    advice.says("start etcd, and replace this member there if it fails too")
    assert advice.member.halt().start_as(ETCD).wait_exit() != 0
    cluster.run(ETCD, *cluster.others(advice.member))
    replace_on_etcd(cluster, advice.member)


def replace_named_member_on_etcd(cluster, advice):
    name = advice.says(r"replace (?:the others|(\w+)) under etcd")
    replace_on_etcd(cluster, cluster.named(name) if name else cluster.others(advice.member)[0])


def remove_on_etcd(cluster, advice):
    advice.says("remove this member with etcd first")
    cluster.stop()
    cluster.give_up(advice.member)
    cluster.run(ETCD)
    cluster.remove(advice.member)
    swap_from_etcd(cluster)


def restore_with_wal_directory(cluster, advice):
    log, flag = advice.says(r"but (\S+) has .* move the data directory and that log aside, .* again with that (\S+)")
    clear_directories(cluster, [advice.member])
    cluster.move_aside(cluster.path(log))
    advice.member.restore(cluster.backup, f"{flag}={cluster.path(log)}")
    advice.member.boot()


def delete_log_and_move_back(cluster, advice):
    log = cluster.path(advice.says(r"delete (\S+) before you restore a snapshot for etcd"))
    export(cluster, advice.member)
    shutil.rmtree(log)
    advice.member.restore(cluster.backup, f"--wal-dir={log}")
    swap_from_etcd(cluster, f"--wal-dir={log}")


def delete_etcd_files(cluster, advice):
    database, *patterns = advice.says(r"delete (\S+) and etcd's (\S+) and (\S+) files")
    os.unlink(database)
    yield
    for pattern in patterns:
        cluster.shell(f"find {advice.member.directory} -name '{pattern}' -delete")


def move_file_out(cluster, advice):
    paths = advice.says(r"for graftd's, move (\S+) out|(\S+) was put in .* move it out|(\S+); move the second out")
    cluster.move_aside(next(filter(None, paths)))
    advice.member.boot()


def move_fence_out(cluster, advice):
    cluster.move_aside(advice.says(r"(/\S+), the fence .* move it out of the directory, and try again"))
    advice.member.boot()


def restore_misplaced_file(cluster, advice):
    accept_loss(cluster, advice, "if you want its data")
    cluster.backup = shutil.move(advice.says(r"(\S+) was put in .* pass it to `graftd restore`"), cluster.path("found"))
    restore_cluster(cluster)


def run_command(cluster, advice):
    cluster.shell(advice.says("otherwise run `(.*?)`"))
    advice.member.boot()


def save_snapshot(cluster, advice):
    cluster.shell(advice.says("take backups with `(.*?)`") + " " + cluster.backup)
    restore_cluster(cluster)


def keep_etcd_data(cluster, advice):
    directory, *kept = advice.says(r"for etcd's, move out everything in (\S+) except `(\w+)` and `(\w+)`")
    for name in set(os.listdir(directory)) - set(kept):
        cluster.move_aside(os.path.join(directory, name))
    advice.member.boot()


def move_database_and_export(cluster, advice):
    cluster.move_aside(advice.says(r"(\S+) is a database of etcd.* move that file away"))
    export(cluster, advice.member)
    restore_cluster(cluster)


def snapshot_with_etcd(cluster, advice):
    advice.says("take a snapshot with etcd")
    cluster.backup = cluster.run(ETCD).save()
    restore_cluster(cluster)


@for_the_cluster
def go_back_to_etcd(cluster, advice):
    """Every member prints the command with its own directory."""
    command = advice.says("nothing was modified, so etcd can be started again|`(mv .*?)`")
    cluster.stop()
    for member in cluster.members if command else ():
        cluster.shell(command.replace(advice.member.directory, member.directory))
    swap_from_etcd(cluster)


def abandon_members(cluster, advice):
    """An abandoned member that returns must receive the data of the others."""
    advice.member.halt()
    yield
    advice.member.boot(advice.says(r"restart \w+ member with " + ABANDON_FLAG))
    yield
    advice.member.assert_has(cluster.acknowledged)
    advice.member.write()
    yield
    cluster.boot()


def swap_and_abandon(cluster, advice):
    for member in cluster.members:
        if member.alive():
            member.boot(advice.says("set " + ABANDON_FLAG))
    advice.member.write()
    cluster.boot()


@for_the_cluster
def abandon_all_others(cluster, advice):
    variable, flag = advice.says(rf"the others in (\w+), and also with {FORCE_FLAG} if that leaves no majority")
    force(cluster, advice.member, flag, f"{variable}={','.join(map(str, cluster.others(advice.member)))}")
