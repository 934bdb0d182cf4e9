"""Each situation takes an empty Deployment, gets it into trouble, and returns where the Advice will appear."""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import unittest

from harness import ETCD, Ports, SmallDisk, real_etcd, request, require_program, wait_until
from harness.sabotage import falsify_history, flip_in_files, is_tail_recorded
from system.remedies.deployment import NODE, Advice, Deployment

SHORT_SEARCH = "GRAFTD_JOIN_TIMEOUT=3s"
JUNK = bytes(200_000)


def view(look):
    """Turns `look`, which returns a text about a member, into a function from a situation to another one."""
    def apply(situation):
        def viewed(cluster):
            advice = situation(cluster)
            return Advice(advice.member, lambda: [" ".join(look(advice.member).split())], delay_s=advice.delay_s)
        viewed.__name__ = f"{situation.__name__}_{look.__name__}"
        return viewed
    return apply


@view
def in_status(member):
    return member.cluster.attempt("graftd client status").stdout


@view
def in_check(member):
    return member.check()[1]


@view
def in_response(member):
    return request(member.http_port, "PUT", "/v1/kv/junk/more", JUNK).body.decode()


@view
def in_export(member):
    return member.cluster.attempt(f"graftd export {member.halt().directory} exported.db").stdout


@view
def in_salvage(member):
    return member.cluster.attempt(f"graftd export -salvage {member.halt().directory} exported.db").stdout


def by_role(cluster):
    """Returns the members with the leader first."""
    leader = cluster.named(cluster.shell("graftd client leader").split()[0])
    return [leader, *cluster.others(leader)]


def by_rank(members):
    """Returns etcd's members with the one first that converts if their logs are equal."""
    return sorted(members, key=lambda member: int(member.header()["member_id"]))


def keep_copy(member):
    """Copies the member's directory, as a snapshot of its volume does."""
    member.process.send_signal(signal.SIGSTOP)
    if member.alive():
        os.waitpid(member.process.pid, os.WUNTRACED)
    shutil.copytree(member.directory, member.kept_copy, symlinks=True)
    member.process.send_signal(signal.SIGCONT)


def roll_back(member):
    shutil.move(member.kept_copy, member.wipe().directory)
    return member


def boot_alone(member):
    """Starts the member with flags that name no other."""
    return member.boot(*([] if member.cluster.mode == NODE else [f"--initial-cluster={member}={member.peer_url}"]))


def overwrite(path):
    path.write_bytes(b"\xff" * path.stat().st_size)


def killer(member, name):
    """Returns the words before a command that kill it when it first opens the member's file `name`."""
    return [require_program("strace"), "-D", "-f", "-o", os.devnull, "-P", member.data_file(name),
            "--trace=?open,openat", "--inject=?open,openat:signal=KILL"]


def boot_until_it_opens(member, name, *flags):
    member.wrapper = killer(member, name)
    member.boot(*flags).wrapper = []
    return member


# One member is in trouble, and the others serve.


def wiped_member_without_a_quorum(cluster):
    _, stopped, member = cluster.form()
    stopped.halt()
    return Advice(member.wipe().boot())


def wiped_member(cluster):
    member = cluster.form()[2]
    shutil.move(member.halt().directory, member.kept_copy)
    member.boot().wait_exit()
    return Advice(member)


def removed_member(cluster):
    member = cluster.form()[2]
    cluster.shell(f"graftd client members remove {member.name}")
    member.wait_exit()
    return Advice(member)


def removed_majority(cluster):
    first, *removed = cluster.form()
    for member in removed:
        cluster.shell(f"graftd client -endpoints {first.client_address} members remove {member.name}")
        member.wait_exit()
    return Advice(removed[0])


def removed_member_with_peers(cluster):
    advice = removed_member(cluster)
    advice.member.usual_flags.append(cluster.list_flag())
    return advice


def stopped_member(cluster):
    """A member notes the shutdown only of a peer that it has probed."""
    first, _, member = cluster.form()
    probed = re.compile(rb"^etcd_network_peer_round_trip_time_seconds_count\S+ [1-9]", re.M)
    wait_until("a probe of both peers", lambda: len(probed.findall(first.probe("/metrics").body)) == 2, interval_s=0.1)
    member.terminate()
    return Advice(member, delay_s=60)


def long_silent_voter(cluster):
    """The message takes ten minutes, so it comes from an equal cluster that is about to remove the voter."""
    with Deployment(cluster.mode) as twin:
        leader, _, silent = twin.form(3, "-remove-unreachable-after=10s")
        silent.kill()
        text = Advice(leader).read("unresponsive voter").text
    return Advice(cluster.form()[2].halt(), lambda: [text])


def added_member_never_starts(cluster):
    cluster.form(1)
    member = cluster.add_machine()
    join = json.dumps({"id": member.name, "addr": member.peer_address})
    response = request(cluster.members[0].http_port, "POST", "/join?timeout=2s", join)
    return Advice(member, lambda: [response.body.decode()])


def address_of_a_lost_member(cluster):
    first, _, lost = cluster.form()
    cluster.give_up(lost)
    new = cluster.add_machine()
    new.raft_port = lost.raft_port
    new.usual_flags += cluster.join_flags(first)
    return Advice.of_command(new, " ".join(["graftd node check", *new.node_flags(), *new.usual_flags]))


def other_node_at_a_lost_address(cluster):
    first, _, lost = cluster.form()
    new = cluster.add_machine()
    new.http_port, new.raft_port = lost.halt().http_port, lost.raft_port
    new.boot(*cluster.join_flags(first))
    new.header()
    return Advice(lost)


def corrupt_alarm(cluster):
    first, _, member = cluster.form()
    first.call("maintenance/alarm", action="ACTIVATE", alarm="CORRUPT", memberID=member.header()["member_id"])
    return Advice(first)


def damaged_only_member(cluster):
    member, = cluster.form(1)
    member.terminate()
    overwrite(member.file("formation"))
    member.boot().wait_exit()
    return Advice(member)


def damaged_log(cluster, size, *other_files):
    member = cluster.form(size)[-1]
    cluster.backup = member.save()
    cluster.at_risk = member.write()
    member.terminate()
    for name in ("raft.db", *other_files):
        overwrite(member.file(name))
    return Advice(member.boot())


def damaged_log_and_identity(cluster):
    return damaged_log(cluster, 3, "identity")


def damaged_log_beside_a_stopped_member(cluster):
    _, stopped, member = cluster.form()
    stopped.halt()
    overwrite(member.halt().file("raft.db"))
    return Advice(member.boot())


def damaged_log_without_a_quorum(cluster):
    return damaged_log(cluster, 2)


def save_and_compact_log(member):
    member.boot("GRAFTD_SNAPSHOT_THRESHOLD=1", "GRAFTD_SNAPSHOT_INTERVAL=10ms", "GRAFTD_TRAILING_LOGS=1").write()

    def is_saved():
        status = request(member.http_port, "GET", "/v1/status").json()
        return status["snapshot_index"] == status["last_index"]
    wait_until("a snapshot", is_saved)
    return member


def damaged_value(cluster, is_compared=False):
    member, = cluster.form(1)
    member.put(b"doomed", b"doomed" * 100)
    store = save_and_compact_log(member).halt().file("")
    saved = {path: path.read_bytes() for files in ("state.db*", "values-*") for path in store.glob(files)}
    member.boot("GRAFTD_SNAPSHOT_THRESHOLD=1000")
    if is_compared:
        member.call("kv/txn", compare=[{"key": b"doomed", "target": "VALUE", "value": b"doomed" * 100}],
                    success=[{"request_put": {"key": b"equal"}}])
    member.halt()
    for path, content in saved.items():  # As after a crash within a second of the comparison.
        path.write_bytes(content)
    flip_in_files(store.glob("values-*"), b"doomed")
    return Advice(member.boot())


def damaged_value_on_a_stopped_member(cluster):
    member = cluster.form()[2]
    member.put(b"doomed", b"doomed" * 100)
    flip_in_files(save_and_compact_log(member).halt().file("").glob("values-*"), b"doomed")
    return Advice(member)


def damaged_value_that_an_entry_compares(cluster):
    return damaged_value(cluster, is_compared=True)


def two_members_differ(cluster):
    first, second = cluster.form(2)
    for value in (b"an old value", b"a new value"):
        first.put(b"k", value)
    falsify_history(save_and_compact_log(second).halt().file("state.db"), b"an old value", b"an odd value")
    second.boot()
    wait_until("the alarm", lambda: first.call("maintenance/alarm").get("alarms"))
    return Advice(first)


def only_member_lost_a_write(cluster):
    member, = cluster.form(1)
    member.put(b"k", b"acknowledged")
    wal = member.file("raft.db-wal")
    wait_until("the record", lambda: is_tail_recorded(member))
    member.kill()
    flip_in_files([wal], b"acknowledged")
    member.boot().wait_exit()
    return Advice(member)


def deleted_state(cluster):
    member = cluster.form()[2]
    member.file("state.db").unlink()
    return Advice(member)


def moved_directory(cluster):
    member, = cluster.form(1)
    os.rename(member.directory, member.kept_copy)
    return Advice(member)


def deleted_directories(cluster):
    for member in cluster.form():
        shutil.rmtree(member.directory)
    return Advice(member)


def no_member_has_a_state(cluster):
    members = cluster.form()
    cluster.stop()
    for member in members:
        member.file("state.db").unlink()
    cluster.boot()
    return Advice(members[0])


def two_repairs_wait(cluster):
    without_state, without_log, _ = cluster.form()
    cluster.stop()
    without_state.file("state.db").unlink()
    overwrite(without_log.file("raft.db"))
    cluster.boot()
    wait_until("the second damage", lambda: "repairs itself once" in without_log.last_log(), 30)
    return Advice(without_state)


def forced_during_a_repair(cluster):
    """The member has set its log aside, and the others are lost before it has received theirs."""
    member = save_and_compact_log(cluster.form()[2])
    member.write()
    member.put(b"k", b"damaged entry")
    member.terminate()
    flip_in_files([member.file("raft.db")], b"damaged entry")
    boot_until_it_opens(member, "runs").wait_exit()
    cluster.stop()
    member.boot(cluster.force_flag).write()
    return Advice(member)


def damaged_state(cluster):
    member = cluster.form()[2]
    member.terminate()
    overwrite(member.file("state.db"))
    return Advice(member)


def nothing_intact(cluster):
    member, = cluster.form(1)
    cluster.backup = member.save()
    member.terminate()
    for path in member.file("").glob("*.db*"):
        overwrite(path)
    return Advice(member)


def damaged_incarnations(cluster):
    member = cluster.form(2)[1]
    member.terminate()
    keep_copy(member)
    overwrite(member.file("incarnations"))
    return Advice(member.boot())


def copy_from_when_it_was_alone(cluster):
    first, = cluster.form(1)
    keep_copy(first)
    for _ in range(2):
        cluster.add(cluster.add_machine())
        cluster.wait_voters()
    cluster.write_to_all()
    return Advice(roll_back(first).boot())


def majority_rolled_back(cluster):
    cluster.form()
    leader, rolled_back, lagging = by_role(cluster)
    keep_copy(rolled_back)
    lagging.kill()
    cluster.at_risk = leader.write()
    leader.process.send_signal(signal.SIGSTOP)
    roll_back(rolled_back).boot()
    lagging.boot().write()
    leader.process.send_signal(signal.SIGCONT)
    return Advice(leader)


def majority_rolled_back_while_the_other_was_stopped(cluster):
    cluster.form()
    leader, rolled_back, lagging = by_role(cluster)
    keep_copy(rolled_back)
    lagging.kill()
    cluster.at_risk = leader.write()
    leader.terminate()  # The other takes over, so both histories use the next term.
    roll_back(rolled_back).boot()
    lagging.boot().write()
    return Advice(leader.boot())


def no_intact_quorum(cluster):
    cluster.form(2)
    leader, follower = by_role(cluster)
    keep_copy(follower)
    follower.boot().write()
    roll_back(follower).boot()
    return Advice(leader)


def rolled_back_majority(cluster):
    """Two members return to copies from before their last start, and only the third has the latest writes."""
    *restored, intact = cluster.form()
    for member in restored:
        keep_copy(member)
        member.boot().write()
    cluster.write_to_all()
    cluster.shell(f"graftd client leader transfer {intact.name}")  # The leader records the starts of all members.
    cluster.write_to_all()
    cluster.stop()
    intact.boot()
    for member in restored:
        roll_back(member).boot()
    Advice(intact).read("no quorum with intact data remains")
    return Advice(intact)


def forced_beside_a_rolled_back_majority(cluster):
    advice = rolled_back_majority(cluster)
    for member in cluster.others(advice.member):
        Advice(member).read("data directory is an older copy")
    advice.member.boot(cluster.force_flag)
    return advice


def wiped_founder_took_writes(cluster):
    first = cluster.form()[0]
    cluster.stop()
    cluster.at_risk = boot_alone(first.wipe()).write()
    cluster.boot()
    return Advice(first)


def joins_another_cluster(cluster):
    first, = cluster.form(1)
    stranger = cluster.add_machine()
    boot_alone(stranger).header()
    return Advice(stranger.boot(*cluster.join_flags(first)))


def split_cluster(cluster):
    """Each member has run alone, and has writes that the other lacks."""
    for member in cluster.plan(2):
        boot_alone(member).write()
    for member in cluster.members:
        member.boot(cluster.list_flag()).header()
    return Advice(cluster.members[0])


def grown_while_the_only_member_is_down(cluster):
    cluster.form(1)[0].halt()
    for member in cluster.plan(2)[1:]:
        member.usual_flags.append(cluster.list_flag())
        member.boot()
    return Advice(cluster.members[1])


def restored_alone_at_its_address(cluster):
    member = cluster.form()[2]
    cluster.backup = member.save()
    cluster.stop()
    cluster.shell(member.wipe().restore_command(f"-initial-cluster {member}={member.peer_url}"))
    member.boot().header()
    cluster.boot()
    return Advice(member)


# A directory is at another address.


def moved_member(cluster):
    return Advice(cluster.form()[2].halt().change_peer_address().boot())


def moved_cluster(cluster):
    cluster.form()
    cluster.stop()
    for member in cluster.members:
        member.change_peer_address()
    cluster.boot()
    return Advice(cluster.members[0])


def copied_member(cluster):
    original = cluster.form()[2]
    keep_copy(original)
    original.write()
    copy = cluster.add_machine()
    copy.name, copy.directory = original.name, original.kept_copy
    copy.settings["initial-cluster"] = original.settings["initial-cluster"].replace(original.peer_url, copy.peer_url)
    return Advice(copy.boot())


def copied_cluster(cluster):
    originals = cluster.form()
    cluster.members.clear()
    copies = cluster.plan(3)
    for original, copy in zip(originals, copies):
        keep_copy(original)
        copy.name, copy.directory = original.name, original.kept_copy
    originals[0].write()
    for copy in copies:
        copy.usual_flags.append(cluster.list_flag())
        copy.boot()
    cluster.members += originals
    return Advice(copies[0])


def outdated_copy_of_a_stopped_cluster(cluster):
    advice = copied_cluster(cluster)
    cluster.stop()
    del cluster.members[3:]
    for copy in cluster.members:
        copy.boot()
    return advice


def address_leads_nowhere(cluster):
    """The member advertises its registered address, but nothing forwards that to its listener yet."""
    member = cluster.form()[2]
    member.hidden_port = Ports.allocate()
    flag = "-listen-peer=" if cluster.mode == NODE else "--listen-peer-urls=http://"
    return Advice(member.boot(f"{flag}127.0.0.1:{member.hidden_port}"))


def moved_etcd_member(cluster):
    member = cluster.form_etcd()[2]
    cluster.stop()
    member.change_peer_address()
    cluster.boot()
    return Advice(member)


# The quorum is lost, or a force has gone wrong.


def quorum_lost(cluster):
    survivor, *others = cluster.form()
    new = cluster.add_machine()
    flags = cluster.register(new)
    for member in others:
        member.kill()
    wait_until("the loss of the leader", lambda: not survivor.is_ready())
    return Advice(new.boot(*flags))


def gave_up_joining(cluster):
    new = quorum_lost(cluster).member
    new.usual_flags += new.last_flags
    new.boot(SHORT_SEARCH).wait_exit()
    return Advice(new)


def store_lost(cluster, size=3):
    member = cluster.form(size)[0]
    cluster.backup = member.save()
    cluster.stop()
    for path in filter(pathlib.Path.is_file, member.file("").iterdir()):
        path.unlink()
    return Advice(member.boot())


def only_store_lost(cluster):
    return store_lost(cluster, 1)


def creator_lost(cluster):
    """Of five members, only the second joins before the creator stops."""
    creator, second, third, *_ = cluster.plan(5)
    boot_until_it_opens(third, "raft.db")
    creator.boot()
    second.boot().wait_log(f'"voters":"{creator},{second}"')
    third.wait_exit()
    creator.kill()
    return Advice(second)


def forced_behind_a_leader(cluster):
    first, second, _ = cluster.form()
    first.kill()
    cluster.at_risk = second.write()
    return Advice(first.boot(cluster.force_flag))


def forced_behind_a_survivor(cluster):
    first, second, third = cluster.form()
    first.kill()
    cluster.at_risk = second.write()
    cluster.give_up(third)
    wait_until("the loss of the leader", lambda: not second.is_ready())
    return Advice(first.boot(cluster.force_flag))


def forced(cluster):
    first = cluster.form()[0]
    cluster.stop()
    first.boot(cluster.force_flag).header()
    return Advice(first)


def forced_with_join(cluster):
    first, second, _ = cluster.form()
    cluster.stop()
    return Advice(second.boot(cluster.force_flag, *cluster.join_flags(first)))


def forced_twice(cluster):
    first, second = cluster.form(2)
    cluster.stop()
    first.boot(cluster.force_flag).header()
    return Advice(second.boot(cluster.force_flag))


def returns_after_a_force(cluster):
    first, second, third = cluster.form()
    cluster.stop()
    first.boot(cluster.force_flag).header()
    first.boot().header()
    third.boot().wait_exit()
    return Advice(second.boot())


def restarted_after_an_eviction(cluster):
    first, second = cluster.form(2)
    cluster.stop()
    first.boot(cluster.force_flag).header()
    second.boot().wait_exit()
    first.halt()
    return Advice(second.boot(cluster.force_flag))


def force_flag_left_in_place(cluster):
    member, = cluster.form(1)
    member.boot(cluster.force_flag).write()
    return Advice(member.boot(cluster.force_flag))


def grow_after_a_force(cluster, size):
    cluster.form(1)[0].boot(cluster.force_flag).header()
    while len(cluster.members) < size:
        cluster.add(cluster.add_machine())
        cluster.wait_voters()
    return cluster.write_to_all()


def quorum_lost_with_force_flag_in_place(cluster):
    first, second = grow_after_a_force(cluster, 2)
    cluster.give_up(second)
    return Advice(first.boot(cluster.force_flag))


def lagging_with_force_flag_in_place(cluster):
    first, second, *others = grow_after_a_force(cluster, 4)
    first.kill()
    second.write()
    cluster.give_up(*others)
    second.boot()
    return Advice(first.boot(cluster.force_flag))


def forced_without_data(cluster):
    first, second = cluster.form(2)
    cluster.stop()
    return Advice(first.wipe().boot(cluster.force_flag))


# Backups and exports.


def only_a_backup_remains(cluster, size=3):
    cluster.backup = cluster.form(size)[0].save()
    for member in cluster.members:
        member.wipe()
    return cluster.members[0]


def restored(cluster):
    member = only_a_backup_remains(cluster)
    return Advice.of_command(member, member.restore_command())


def restored_with_a_member_list(cluster):
    member = only_a_backup_remains(cluster)
    cluster.give_up(cluster.members[2])
    return Advice.of_command(member, member.restore_command(f"-initial-cluster {cluster.initial_cluster()}"))


def restored_without_a_name(cluster):
    member = only_a_backup_remains(cluster)
    return Advice.of_command(member, f"graftd etcdutl snapshot restore {cluster.backup} --data-dir {member.directory}")


def restored_minority(cluster):
    return Advice(restored(cluster).member.boot())


def restored_into_a_live_cluster(cluster):
    member = cluster.form()[2]
    cluster.backup = member.save()
    cluster.at_risk = member.write()
    cluster.shell(member.wipe().restore_command())
    return Advice(member.boot(*cluster.join_flags(cluster.members[0])))


def restored_over_data(cluster):
    member, = cluster.form(1)
    cluster.backup = member.save()
    return Advice.of_command(member, member.halt().restore_command())


def interrupted_restore(cluster, size=1):
    member = cluster.form(size)[0]
    cluster.backup = member.save()
    cluster.attempt(" ".join([*killer(member.wipe(), "raft.db"), member.restore_command()]))
    member.boot().wait_exit()
    return Advice(member)


def interrupted_restore_of_one_member(cluster):
    return interrupted_restore(cluster, 3)


def interrupted_join(cluster):
    first, = cluster.form(1)
    new = cluster.add_machine()
    boot_until_it_opens(new, "state.db", *cluster.join_flags(first)).wait_exit()
    return Advice(new)


def bitnami_snapshot_variable(cluster):
    member = only_a_backup_remains(cluster, 1)
    member.usual_flags.append("ETCD_START_FROM_SNAPSHOT=yes")
    return Advice(member.boot())


def lagging_member(cluster):
    first, second, _ = cluster.form()
    first.kill()
    second.write()
    return Advice(first)


# Space runs out. The operator may delete the keys with the prefix junk/.


def fill_with_junk(member):
    wait_until("a rejected write", lambda: 200 != request(
        member.http_port, "PUT", f"/v1/kv/junk/{next(member.cluster.numbers)}", JUNK).status, 60, 0)


def full_store(cluster):
    first = cluster.form(3, f"{cluster.quota_flag}={2 << 20}")[0]
    fill_with_junk(first)
    return Advice(first)


def small_newcomer(cluster):
    first = cluster.form()[0]
    for number in range(10):
        first.put(b"junk/%d" % number, JUNK)
    new = cluster.add_machine()
    new.usual_flags += [f"{cluster.quota_flag}={1 << 20}", *cluster.register(new)]
    new.boot().wait_exit()
    return Advice(new)


def limit_disk(member, free_bytes):
    """Gives the member a disk on which the operator can free another 128 MiB."""
    cluster = member.cluster
    cluster.disk = cluster.resources.enter_context(SmallDisk(member.directory, free_bytes + (128 << 20)))
    cluster.disk.fill(free_bytes)


def full_disk(cluster):
    member, = cluster.plan(1)
    limit_disk(member, 88 << 20)
    cluster.form()
    fill_with_junk(member)
    return Advice(member)


def snapshot_does_not_fit(cluster):
    first, = cluster.form(1, "-snapshot-threshold=1", "-trailing-logs=1", "-snapshot-interval=100ms")
    for number in range(120):
        first.put(b"junk/%d" % number, JUNK)
    wait_until("a compacted log", lambda: request(first.http_port, "GET", "/v1/status").json()["first_index"] > 110)
    new = cluster.add_machine()
    new.usual_flags.append("-disk-reserve=1MiB")
    limit_disk(new, 16 << 20)
    return Advice(new.boot(*cluster.register(new)))


# One directory of etcd cannot be converted.


def stopped_etcd(cluster, *flags):
    member, = cluster.form_etcd(1, *flags)
    cluster.backup = member.save()
    member.terminate()
    return member


def etcd_directory_under_node(cluster):
    return Advice(stopped_etcd(cluster).boot())


def etcd_with_v2_keys(cluster):
    if b"--enable-v2" not in subprocess.run([real_etcd(), "--help"], capture_output=True, check=True).stdout:
        raise unittest.SkipTest("needs an etcd with the v2 API")
    member, = cluster.form_etcd(1, "--enable-v2")
    request(member.http_port, "PUT", "/v2/keys/leader?value=primary")
    return Advice(member.boot("--enable-v2"))


def etcd_with_an_alarm(cluster):
    member, = cluster.form_etcd(1)
    member.call("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE", memberID=member.header()["member_id"])
    member.terminate()
    return Advice(member.boot())


def etcd_log_cut_short(cluster):
    member = stopped_etcd(cluster)
    segment, = member.file("wal").glob("*.wal")
    os.truncate(segment, segment.read_bytes().index(b"value of"))
    return Advice(member.boot())


def etcd_log_elsewhere(cluster):
    return Advice(stopped_etcd(cluster, "--wal-dir=wal").boot())


def etcd_database_missing(cluster):
    member = stopped_etcd(cluster)
    keep_copy(member)
    member.database.unlink()
    return Advice(member.boot())


def etcd_database_damaged(cluster):
    member = cluster.form_etcd()[2]
    cluster.stop()
    overwrite(member.database)
    return Advice(member.boot())


def etcd_restored_beside_its_old_log(cluster):
    member = stopped_etcd(cluster, "--wal-dir=wal")
    member.restore(cluster.backup)
    member.usual_flags.append("--wal-dir=wal")
    return Advice(member.boot())


def converted(cluster):
    member = stopped_etcd(cluster)
    cluster.at_risk = member.boot().write()
    return Advice(member)


def converted_cluster(cluster):
    cluster.form_etcd()
    cluster.stop()
    cluster.boot()
    return Advice(cluster.write_to_all()[0])


def converted_with_wal_dir(cluster):
    member = stopped_etcd(cluster, "--wal-dir=wal")
    member.usual_flags.append("--wal-dir=wal")
    member.boot().write()
    return Advice(member)


def data_of_both(cluster):
    member = stopped_etcd(cluster)
    member.boot().header()
    os.replace(member.halt().file("snap/db.etcd"), member.database)
    member.boot().wait_exit()
    return Advice(member)


def damaged_fence(cluster):
    member = cluster.form()[2].halt()
    member.file("snap").mkdir(exist_ok=True)
    member.file("snap/db").write_bytes(bytes(16 << 10))
    member.boot().wait_exit()
    return Advice(member)


def backup_copied_over_the_fence(cluster):
    member = converted(cluster).member.halt()
    shutil.copy(cluster.backup, member.database)
    return Advice(member.boot())


def database_copied_over_the_fence(cluster):
    """The conversion was interrupted, so graftd has no store."""
    member = stopped_etcd(cluster)
    boot_until_it_opens(member, "raft.db").wait_exit()
    shutil.copy(member.file("snap/db.etcd"), member.database)
    return Advice(member.boot())


def etcd_ran_on_a_copied_database(cluster):
    member = database_copied_over_the_fence(cluster).member
    member.halt().start_as(ETCD).write()
    return Advice(member.boot())


def fence_taken_for_a_backup(cluster):
    member = converted(cluster).member
    return Advice.of_command(member, f"graftd restore -id {member} {member.database} restored")


# The members of etcd do not agree on a conversion.


def etcd_member_without_its_volume(cluster):
    member = cluster.form_etcd()[2]
    cluster.stop()
    shutil.move(member.directory, member.kept_copy)
    cluster.boot()
    return Advice(member)


def etcd_partly_restored(cluster):
    member = cluster.form_etcd()[0]
    cluster.backup = member.save()
    cluster.stop()
    keep_copy(member)
    member.restore(cluster.backup)
    cluster.boot()
    return Advice(member)


def swap_with_a_dead_voter(cluster):
    """The first member is swapped early, and lacks the writes that etcd accepts afterward."""
    first, second, third = cluster.form_etcd()
    first.boot()
    cluster.at_risk = second.write()
    third.kill()
    Advice(second.boot()).read(f"waiting for {third} ")
    return Advice(first)


def swap_without_a_majority(cluster):
    first, second, *others = cluster.form_etcd(4)
    first.kill()
    second.write()
    cluster.stop()
    Advice(second.boot()).read("found etcd's data")
    return Advice(first.boot())


def swap_forced_on_a_lagging_member(cluster):
    first = swap_with_a_dead_voter(cluster).member
    cluster.give_up(cluster.members[2])
    return Advice(first.boot(cluster.force_flag))


def swap_forced_beside_etcd(cluster):
    first, second, third = cluster.form_etcd()
    first.kill()
    cluster.at_risk = second.write()
    cluster.give_up(third)
    return Advice(first.boot(cluster.force_flag))


def diverge_etcd(cluster, size):
    """Stops etcd, changes the values of the member that would convert, and returns another member."""
    odd, right, *_ = by_rank(cluster.form_etcd(size))
    odd.flush()
    cluster.stop()
    odd.database.write_bytes(odd.database.read_bytes().replace(b"value of", b"VALUE OF"))
    return right


def odd_etcd_member(cluster, size=3):
    right = diverge_etcd(cluster, size)
    cluster.boot()
    return Advice(right)


def two_etcd_members_differ(cluster):
    return odd_etcd_member(cluster, 2)


def running_etcd_lacks_a_voter(cluster):
    first, _, third = cluster.form_etcd()
    third.kill()
    first.write()
    return Advice(first)


def running_etcd_has_an_odd_member(cluster, size=3):
    right = diverge_etcd(cluster, size)
    cluster.run(ETCD)
    return Advice(right)


def two_running_etcd_members_differ(cluster):
    return running_etcd_has_an_odd_member(cluster, 2)


def converter_lost_early(cluster):
    """The others would go on by themselves after their join timeout."""
    converter, *others = by_rank(cluster.form_etcd())
    cluster.stop()
    for member in others:
        member.boot("GRAFTD_JOIN_TIMEOUT=60s")
    boot_until_it_opens(converter, "raft.db").wait_exit()
    return Advice(others[0])


def only_the_converter_remains(cluster):
    converter, *others = by_rank(cluster.form_etcd())
    cluster.stop()
    converter.boot()
    for member in [boot_until_it_opens(other, "raft.db") for other in others]:
        member.wait_exit()
    return Advice(converter)


def member_lost_during_the_conversion(cluster):
    converter, second, third = by_rank(cluster.form_etcd())
    cluster.stop()
    boot_until_it_opens(third, "raft.db")
    second.boot()
    converter.boot().write()
    third.wait_exit()
    return Advice(third)


def etcd_member_left_behind(cluster, *flags):
    first, second = cluster.form_etcd(2)
    cluster.stop()
    first.boot(cluster.force_flag).header()
    return Advice(second.boot(*flags))


def swap_forced_on_a_differing_member(cluster):
    return Advice(odd_etcd_member(cluster, 2).member.boot(cluster.force_flag))


def swap_forced_after_the_quorum_was_lost(cluster):
    late, survivor, lost = cluster.form_etcd()
    cluster.stop()
    lost.boot()
    survivor.boot(f"GRAFTD_ABANDON_MEMBERS={late.name}").write()
    cluster.give_up(lost)
    return Advice(late.boot(cluster.force_flag))


def swap_forced_twice(cluster):
    return etcd_member_left_behind(cluster, cluster.force_flag)
