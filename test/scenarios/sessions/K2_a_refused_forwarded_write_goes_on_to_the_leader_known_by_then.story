# K2: A forwarded write that is refused goes on at once to the leader that is known by then.
# n1 hands a write to n0, which hands leadership to n2 before the write arrives. By the time that n0
# answers that it does not lead, n1 knows n2 already.

quiet cluster n0 n1 n2
quiet tick n0
quiet settle
put n1 a=1
hold late n1>n0
quiet transfer n0 n2
quiet settle
release late
---
> n1>n0 t2 forward put a

settle
---
> n0>n1 t3 forwarded: refused: this server is not the leader
> n1>n2 t3 forward put a
> n2>n0 t3 append after 3@3 [4@3 put a=1] commit 3
n0 t3 commits 3 to 3 by leader
> n2>n1 t3 append after 3@3 [4@3 put a=1] commit 3
n1 t3 commits 1 to 3 by leader
n1 t3 members at 1 committed: n0,n1,n2
> n0>n2 t3 accepted to 4
n2 t3 commits 4 to 4 by quorum
> n1>n2 t3 accepted to 4
> n2>n1 t3 forwarded: applied at 4
n1 answers: applied at 4
n1 t3 commits 4 to 4 by leader
