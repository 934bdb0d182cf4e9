# K6: A wall clock that is set forward ends no session.
# The time of sessions goes on from the log by the leader's monotonic clock.
option session_life_ms 1000
cluster n0
quiet tick n0
quiet sleep n0 100
put n0 x=1 as c1:1
clock n0 3600000
put n0 x=2 as c1:2
put n0 x=1 as c1:1
get n0 x
---
n0 answers: applied at 3
n0 t2 commits 3 to 3 by quorum
n0 answers: applied at 4
n0 t2 commits 4 to 4 by quorum
n0 answers: applied at 3
n0 t2 commits 5 to 5 by quorum
n0 answers: found 2 of 3
