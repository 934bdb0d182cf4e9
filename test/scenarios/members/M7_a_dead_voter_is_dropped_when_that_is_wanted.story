# M7: A voter that is dead for long is told, and removed where the leader was told to.
cluster n0 n1 n2
quiet tick n0
quiet settle
crash n2
quiet sleep n1 600000
quiet beat n0 5999 n0 n1
beat n0 6 n0 n1
status n0
---
> n0>n1 t2 heartbeat after 2@2 commit 2
> n1>n0 t2 accepted to 2
> n0>n1 t2 heartbeat after 2@2 commit 2
> n1>n0 t2 accepted to 2
> n0>n1 t2 heartbeat after 2@2 commit 2
> n1>n0 t2 accepted to 2
> n0>n1 t2 heartbeat after 2@2 commit 2
> n1>n0 t2 accepted to 2
> n0>n1 t2 heartbeat after 2@2 commit 2
> n1>n0 t2 accepted to 2
n0 t2 error: unresponsive voter still counts toward the quorum member=n2 hint=start it, or run `graftd client members remove n2`
> n0>n1 t2 heartbeat after 2@2 commit 2
> n1>n0 t2 accepted to 2
n0: leader t2, log 1 2, commit 2, vote n0

option drop_dead_after_ms 5000
cluster n0 n1 n2
quiet tick n0
quiet settle
crash n2
quiet beat n0 60 n0 n1
status n0
---
n0: leader t2, log 1 2 2, commit 3, vote n0

# Not when the others are no majority without it.
option drop_dead_after_ms 5000
cluster n0 n1 n2
quiet tick n0
quiet settle
crash n2
crash n1
quiet beat n0 60
status n0
---
n0: pre-candidate t2, log 1 2, commit 2, vote n0
