# Four transfers that are equally slow, each for another reason. See docs/guides/view.md.
version: 1
name: slow
mode: sim
defaults:
  node: { services: [iperf] }
nodes:
  a1..2:
  b1..2:
  c1:
  c2:
    tcp: { receiveBytes: 16384, autoTuning: 0 }
  d1..2:
links:
  - { name: dsl, endpoints: [a1, a2], impair: { delay: 30ms, rate: 2mbit, limit: 20 } }
  - { name: radio, endpoints: [b1, b2], impair: { delay: 30ms, rate: 20mbit, loss: 1% } }
  - { endpoints: [c1, c2], impair: { delay: 30ms, rate: 20mbit } }
  - { endpoints: [d1, d2], impair: { delay: 30ms, rate: 20mbit } }
events:
  - at 0s: iperf a1 a2 for=5min
  - at 0s: iperf b1 b2 for=5min
  - at 0s: iperf c1 c2 for=5min
  - at 0s: iperf d1 d2 for=5min rate=2mbit
  - at 12s: cut dsl for=2s
