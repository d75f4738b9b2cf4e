# yaml-language-server: $schema=../../reference/lab.schema.json
# Three stores commit together, and a partition comes in the middle: n1 and n2 are prepared, n3 is not yet. Three-phase commit takes whoever does not
# answer for dead: n1 and n2 commit, and n3 aborts. E3PC waits for a majority: n1 and n2 commit, and n3 does the same once it hears of them.
#
#   putnext lab up docs/examples/labs/three-phase.yaml
version: 1
name: three-phase
mode: sim

defaults:
  node: { services: { store: { directory: data } } }

nodes: { n1, n2, n3 }

links:
  - n1 -- n2
  - { endpoints: [n1, n3], impair: { delay: 100ms } } # so that n3 hears everything later
  - n2 -- n3

events:
  - at 1s: commit n1 n2 n3 by=three-phase # nothing comes between
  - at 11s: commit n1 n2 n3 by=three-phase
  - at 11650ms: partition n1,n2 n3
  - at 20s: heal
  - at 31s: cut n2--n3 for=9s # or n2 would pass the decision on before the partition
  - at 31s: commit n1 n2 n3 by=e3pc
  - at 31650ms: partition n1,n2 n3
  - at 40s: heal
