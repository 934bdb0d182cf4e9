# R3: A read goes on when the link with the one server that was asked breaks.
# One answer makes a majority of three, so one server is asked. When the link with it breaks, all
# are, at once.
cluster n0 n1 n2
quiet tick n0
quiet settle
quiet put n0 a=1
quiet settle
get n0 a
drop n0>*
down n0 n1
settle
---
n0 t2 link to n1 down
> n0>n1 t2 heartbeat after 3@2 commit 3 round 1
n1 t2 commits 3 to 3 by leader
> n0>n2 t2 heartbeat after 3@2 commit 3 round 1
n2 t2 commits 3 to 3 by leader
> n1>n0 t2 accepted to 3 round 1
n0 answers: found 1 of 2
> n2>n0 t2 accepted to 3 round 1
