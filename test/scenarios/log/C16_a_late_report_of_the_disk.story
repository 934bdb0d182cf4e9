# C16: A late report that an entry is on the disk says nothing of the one that replaced it.
# The disk of the leader n0 is slow. Before entry 3 is written, n1 leads term 3 and replaces it. The
# report is about entry 3 of term 2, and n0 now has entry 3 of term 3.
cluster n0 n1 n2
quiet tick n0
quiet settle
disk n0 held
quiet put n0 a=1
drop n0>*
sleep * 2000
quiet tick n1
quiet settle n1 n2
quiet tick n1
deliver n1>n0
durable n0
---
> n1>n0 t3 append after 2@2 [3@3 noop] commit 3
n0 answers: refused: this server lost leadership before the write was replicated; the write was not applied
n0 has its log on the disk up to 2

write n0
durable n0
---
n0 has its log on the disk up to 2

disk n0 free
durable n0
status n0
---
n0 t3 term 2 to 3: message
n0 t3 persisted term 3 vote none
n0 t3 leader becomes follower: message, last 3@2
n0 t3 leader is n1
n0 t3 cuts off 3 to 3
n0 t3 commits 3 to 3 by leader
n0 has its log on the disk up to 3
n0: follower t3, log 1 2 3, commit 3, vote none
