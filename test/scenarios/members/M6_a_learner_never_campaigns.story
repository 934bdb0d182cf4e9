# M6: A learner never campaigns.
# n2 does so neither when its timer fires nor when leadership is to be handed to it.
members n0 n1 n2=learner
log n0 1
log n1 1
log n2 1
tick n2
tick n2
quiet tick n0
quiet settle
transfer n0 n2
---
n0 answers: refused: no other reachable voter can take over leadership
