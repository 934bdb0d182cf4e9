# M21: A second server that comes with the name of a living member is refused.
cluster n0 n1 n2
quiet tick n0
quiet settle
join n0 n1 impostor
quiet sleep n0 200
quiet tick n0
settle
---
> n0>n1 t2 heartbeat after 2@2 commit 2
n1 t2 commits 1 to 2 by leader
n1 t2 members at 1 committed: n0,n1,n2
> n0>n2 t2 heartbeat after 2@2 commit 2
n2 t2 commits 1 to 2 by leader
n2 t2 members at 1 committed: n0,n1,n2
> n1>n0 t2 accepted to 2
n0 answers: refused: member n1 at n1:1 is already running; give the new server another -id, or stop that member first
> n2>n0 t2 accepted to 2
