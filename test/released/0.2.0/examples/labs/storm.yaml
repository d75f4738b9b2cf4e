# yaml-language-server: $schema=../../reference/lab.schema.json
# Five nodes in a ring, in virtual time: links break, a node dies and comes back, and the same seed gives the same run.
#
#   putnext lab up docs/examples/labs/storm.yaml
version: 1
name: storm
seed: 5
mode: sim

defaults:
  link:
    impair: { delay: 1ms }

nodes: { n1, n2, n3, n4, n5 }

links: [n1 -- n2, n2 -- n3, n3 -- n4, n4 -- n5, n5 -- n1]

events:
  - at 0s: ping n1 n3 every=100ms
  - at 0s: call n1 n2 every=5ms
  - at 2s: impair n1--n2 delay=20ms loss=1%
  - at 4s: clear n1--n2
  - at 5s: cut n1--n2
  - at 8s: join n1--n2
  - at 10s: kill n2
  - at 12s: start n2
  - at 15s: partition n1,n5 n2,n3,n4
  - at 18s: heal
