# V23: A server that was away while strangers drove the terms up follows the others, in steps.
# n2 is farther ahead than elections can have brought it, so what it says is dropped. But n0 hears no
# leader: each answer brings it nearer, until one is near enough to be believed, and n0 is elected.
members n0 n1 n2
log n0 2 1 2
log n1 2 1 2
log n2 4503603922338792 1
crash n1
tick n0
settle
---
n0 t2 election timer
n0 t2 follower becomes pre-candidate: election-timeout, last 3@2
> n0>n2 t2 pre-vote? last 3@2
n2 t4503603922338792 refuses n0 a pre-vote in term 3: stale-term
> n2>n0 t4503603922338792 pre-vote refused
n0 t2 error: dropped an invalid Raft message reason=implausibly high term
n0 t4503599627370496 term 2 to 4503599627370496: message
n0 t4503599627370496 persisted term 4503599627370496 vote none
n0 t4503599627370496 pre-candidate becomes follower: message, last 3@2

tick n0
settle
---
n0 t4503599627370496 election timer
n0 t4503599627370496 follower becomes pre-candidate: election-timeout, last 3@2
> n0>n2 t4503599627370496 pre-vote? last 3@2
n2 t4503603922338792 refuses n0 a pre-vote in term 4503599627370497: stale-term
> n2>n0 t4503603922338792 pre-vote refused
n0 t4503599631564800 term 4503599627370496 to 4503599631564800: message
n0 t4503599631564800 persisted term 4503599631564800 vote none
n0 t4503599631564800 pre-candidate becomes follower: message, last 3@2

tick n0
settle
---
n0 t4503599631564800 election timer
n0 t4503599631564800 follower becomes pre-candidate: election-timeout, last 3@2
> n0>n2 t4503599631564800 pre-vote? last 3@2
n2 t4503603922338792 refuses n0 a pre-vote in term 4503599631564801: stale-term
> n2>n0 t4503603922338792 pre-vote refused
n0 t4503603922338792 term 4503599631564800 to 4503603922338792: message
n0 t4503603922338792 persisted term 4503603922338792 vote none
n0 t4503603922338792 pre-candidate becomes follower: message, last 3@2

tick n0
settle
status
---
n0 t4503603922338792 election timer
n0 t4503603922338792 follower becomes pre-candidate: election-timeout, last 3@2
> n0>n2 t4503603922338792 pre-vote? last 3@2
n2 t4503603922338792 grants n0 a pre-vote in term 4503603922338793
> n2>n0 t4503603922338792 pre-vote granted
n0 t4503603922338793 term 4503603922338792 to 4503603922338793: pre-vote-won
n0 t4503603922338793 persisted term 4503603922338793 vote n0
n0 t4503603922338793 pre-candidate becomes candidate: pre-vote-won, last 3@2
n0 t4503603922338793 grants n0 a vote in term 4503603922338793
> n0>n2 t4503603922338793 vote? last 3@2
n2 t4503603922338793 term 4503603922338792 to 4503603922338793: message
n2 t4503603922338793 persisted term 4503603922338793 vote none
n2 t4503603922338793 persisted term 4503603922338793 vote n0
n2 t4503603922338793 grants n0 a vote in term 4503603922338793
> n2>n0 t4503603922338793 vote granted
n0 t4503603922338793 candidate becomes leader: election-won, votes n0,n2, last 3@2
> n0>n2 t4503603922338793 append after 3@2 [4@4503603922338793 noop] commit 0
n2 t4503603922338793 leader is n0
> n2>n0 t4503603922338793 rejected after 3 hint 2@1
> n0>n2 t4503603922338793 append after 2@1 [3@2 put x=3.2] commit 0 round 1
> n2>n0 t4503603922338793 accepted to 3 round 1
> n0>n2 t4503603922338793 append after 3@2 [4@4503603922338793 noop] commit 0 round 1
> n2>n0 t4503603922338793 accepted to 4 round 1
n0 t4503603922338793 commits 1 to 4 by quorum
n0 t4503603922338793 members at 1 committed: n0,n1,n2
n0: leader t4503603922338793, log 1 1 2 4503603922338793, commit 4, vote n0
n1: down
n2: follower t4503603922338793, log 1 1 2 4503603922338793, commit 0, vote n0
