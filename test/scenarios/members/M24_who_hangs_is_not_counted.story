# M24: A server that hangs was heard a moment ago, and is no part of the quorum that would be left.
# n2 hangs, and n1, which lives, is to be removed: with n2 alone n0 could commit nothing any more. So
# n0 asks both whether they are there, and refuses when n2 has been silent for some heartbeats.
cluster n0 n1 n2
quiet tick n0
quiet settle
remove n0 n1 unanswered
settle n0 n1
status n0
---
> n0>n1 t2 heartbeat after 2@2 commit 2 round 1
n1 t2 commits 1 to 2 by leader
n1 t2 members at 1 committed: n0,n1,n2
> n1>n0 t2 accepted to 2 round 1
n0: leader t2, log 1 2, commit 2, vote n0

quiet beat n0 4 n0 n1
beat n0 1 n0 n1
status n0
---
n0 answers: refused: removing n1 would leave the cluster without a quorum: only 1 of the 2 remaining voters are reachable, which is not a quorum
> n0>n1 t2 heartbeat after 2@2 commit 2 round 1
> n1>n0 t2 accepted to 2 round 1
n0: leader t2, log 1 2, commit 2, vote n0
