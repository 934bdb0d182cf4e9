# M20: A member that was put back to an older copy of its directory votes for nobody.
# n0 and n2 had the write on their disks, so it was acknowledged. Then n2 forgets it, and n0 dies. n1,
# which never had it, remembers a start of n2 that n2 does not know.
cluster n0 n1 n2
quiet tick n0
quiet settle
put n0 a=1
quiet settle n0 n2
crash n2
log n2 1
crash n0
drop *>*
wait n1 700
settle n1 n2
wait n1 700
settle n1 n2
status
---
n1 t2 election timer
n1 t2 follower becomes pre-candidate: election-timeout, last 2@2
n1 t2 election timer
n1 t2 election timer
n1 t2 error: member has lost data; excluded from quorums until it catches up as a learner member=n2 reason=its data directory is an older copy
n2 t1 error: data directory is an older copy; not voting until readmitted as a learner reported_by=n1
> n1>n2 t2 pre-vote? last 2@2
n2 t2 term 1 to 2: message
n2 t2 persisted term 2 vote none
n2 t2 refuses n1 a pre-vote in term 3: forgot
> n1>n2 t2 pre-vote? last 2@2
n2 t2 refuses n1 a pre-vote in term 3: forgot
> n1>n2 t2 pre-vote? last 2@2
n2 t2 refuses n1 a pre-vote in term 3: forgot
> n2>n1 t2 pre-vote refused
> n2>n1 t2 pre-vote refused
> n2>n1 t2 pre-vote refused
n0: down
n1: pre-candidate t2, log 1 2, commit 0, vote n0
n2: follower t2, log 1, commit 0, vote none

# With n0 it is taken back as a learner, and votes when it has caught up.
start n0
quiet up n0 n2
quiet wait n0 3000
quiet settle
quiet beat n0 10
status
---
n0: leader t3, log 1 2 2 3 3 3, commit 6, vote n0
n1: follower t3, log 1 2 2 3 3 3, commit 6, vote n0
n2: follower t3, log 1 2 2 3 3 3, commit 6, vote n0

# Who is removed meanwhile stays removed: the leader takes back members only.
cluster n0 n1 n2
quiet tick n0
quiet settle
crash n2
log n2 1
quiet up n0 n2
quiet remove n0 n2
quiet settle n0 n1
quiet beat n0 10 n0 n1
status n0
---
n0: leader t2, log 1 2 2 2, commit 4, vote n0

# What its earlier life acknowledged may still be under way, and says nothing of the copy: it gets
# all that it lacks.
cluster n0 n1 n2
quiet tick n0
quiet settle
put n0 a=1
quiet deliver n0>n2
hold late n2>n0
quiet settle n0 n1
crash n2
log n2 1
quiet up n0 n2
quiet put n0 b=2
quiet deliver n0>n1
quiet deliver n1>n0
release late
quiet settle
quiet beat n0 10
status
---
> n2>n0 t2 accepted to 3
n0: leader t2, log 1 2 2 2 2 2, commit 6, vote n0
n1: follower t2, log 1 2 2 2 2 2, commit 6, vote n0
n2: follower t2, log 1 2 2 2 2 2, commit 6, vote n0

# Who was taken back, removed, and joins again is a new member. What it forgot is no reason any more
# not to trust it.
cluster n0 n1 n2
quiet tick n0
quiet settle
crash n2
log n2 1
quiet up n0 n2
quiet settle
quiet beat n0 10
quiet remove n0 n2
quiet settle n0 n1
quiet beat n0 10 n0 n1
quiet join n0 n2
quiet settle
quiet beat n0 10
quiet put n0 a=1
quiet settle
status
---
n0: leader t2, log 1 2 2 2 2 2 2 2, commit 8, vote n0
n1: follower t2, log 1 2 2 2 2 2 2 2, commit 7, vote n0
n2: follower t2, log 1 2 2 2 2 2 2 2, commit 7, vote n0

# Who comes back with an empty directory has promised nothing, whatever was there before: n1 knows
# that n2 was an older copy once, and needs its vote now.
cluster n0 n1 n2
quiet tick n0
quiet settle
quiet put n0 a=1
quiet settle
crash n2
log n2 1
quiet up n1 n2
wipe n2
start n2
quiet up n0 n2
quiet up n1 n2
quiet join n0 n2
quiet settle
quiet beat n0 10
crash n0
quiet sleep n2 1000
tick n1
settle n1 n2
status
---
n1 t2 election timer
n1 t2 follower becomes pre-candidate: election-timeout, last 5@2
> n1>n2 t2 pre-vote? last 5@2
n2 t2 grants n1 a pre-vote in term 3
> n2>n1 t2 pre-vote granted
n1 t3 term 2 to 3: pre-vote-won
n1 t3 persisted term 3 vote n1
n1 t3 pre-candidate becomes candidate: pre-vote-won, last 5@2
n1 t3 grants n1 a vote in term 3
> n1>n2 t3 vote? last 5@2
n2 t3 term 2 to 3: message
n2 t3 persisted term 3 vote none
n2 t3 persisted term 3 vote n1
n2 t3 grants n1 a vote in term 3
> n2>n1 t3 vote granted
n1 t3 candidate becomes leader: election-won, votes n1,n2, last 5@2
> n1>n2 t3 append after 5@2 [6@3 noop] commit 5
n2 t3 leader is n1
> n2>n1 t3 accepted to 6
n1 t3 commits 6 to 6 by quorum
n0: down
n1: leader t3, log 1 2 2 2 2 3, commit 6, vote n1
n2: follower t3, log 1 2 2 2 2 3, commit 5, vote n1
