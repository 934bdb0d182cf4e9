# K6: A session that has ended is not begun again by a late repetition of a write.
# The number of sessions is bounded, and the one that was idle longest ends. What was carried out in
# it comes again, and is refused.
option sessions_max 1
cluster n0
quiet tick n0
put n0 x=1 as c1:1
put n0 x=2 as c2:1
put n0 x=1 as c1:1
put n0 x=1 as c1:2
get n0 x
put n0 x=3 as c3:1
---
n0 answers: applied at 3
n0 t2 commits 3 to 3 by quorum
n0 answers: applied at 4
n0 t2 commits 4 to 4 by quorum
n0 answers: refused: the session of client c1 has expired or was evicted, so it is unknown whether c1:1 was applied earlier; read the keys to check, then use a new client name
n0 t2 commits 5 to 5 by quorum
n0 answers: refused: the session of client c1 has expired or was evicted, so it is unknown whether c1:2 was applied earlier; read the keys to check, then use a new client name
n0 t2 commits 6 to 6 by quorum
n0 answers: found 2 of 3
n0 answers: applied at 7
n0 t2 commits 7 to 7 by quorum
