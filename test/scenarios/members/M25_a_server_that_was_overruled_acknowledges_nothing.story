# M25: Who remembers a confirmed entry that the cluster has forgotten acknowledges nothing more.
# n0 and n2 had the write on their disks, so it was confirmed. Then the machine of n2 is put back to
# a moment of the same start, while n1, which was away, is all that it meets: no server there can
# know better, and they go on without it.
cluster n0 n1 n2
quiet tick n0
quiet settle
keep n2
put n0 a=1
quiet settle n0 n2
quiet settle n0 n2
crash n2
put_back n2
start n2
drop *>*
quiet sleep n1 2000
quiet sleep n2 2000
quiet tick n1
quiet settle n1 n2
quiet put n1 b=2
quiet settle n1 n2
status
---
n0: leader t2, log 1 2 2, commit 3, vote n0
n1: leader t3, log 1 2 3 3, commit 4, vote n1
n2: follower t3, log 1 2 3 3, commit 3, vote n1

# n0 is back. Its log is another one, and nothing that n1 sends fits: it says so, and nothing else.
up n1 n0
settle n0 n1
status n0
---
n1 t3 link to n0 up
> n1>n0 t3 heartbeat after 2@2 commit 4
n0 t3 term 2 to 3: message
n0 t3 persisted term 3 vote none
n0 t3 leader becomes follower: message, last 3@2
n0 t3 leader is n1
> n0>n1 t3 accepted to 2
> n1>n0 t3 append after 2@2 [3@3 noop] [4@3 put b=2] commit 4
n0 t3 error: leader's log conflicts with committed entries; a majority was rolled back leader=n1 commit_index=3
n0: follower t3, log 1 2 2, commit 3, vote none
