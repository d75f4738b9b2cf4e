# yaml-language-server: $schema=../../reference/lab.schema.json
# Three stores change together by two-phase commit. The coordinator n1 loses its power at each step, and comes back two seconds later: each time all stores
# have the change, or none.
#
#   putnext lab up docs/examples/labs/commit.yaml
version: 1
name: commit
mode: sim

defaults:
  node: { services: { store: { directory: data } } }
  link: { impair: { delay: 20ms } }

nodes: { n1, n2, n3 }

links: [n1 -- n2, n1 -- n3]

events:
  - at 1s: commit n1 n2 n3
  - at 1240ms: power-off n1 for=2s # its questions are on their way
  - at 11s: commit n1 n2 n3
  - at 11285ms: power-off n1 for=2s # both others said yes, and n1 has not heard it
  - at 21s: commit n1 n2 n3
  - at 21280ms: cut n1--n2 from=n1 for=2s # packets on a link outlive their sender
  - at 21280ms: cut n1--n3 from=n1 for=2s
  - at 21300ms: power-off n1 for=2s # it has decided, and nobody knows
  - at 31s: commit n1 n2 n3
  - at 31280ms: power-off n1 for=2s # the others know, and n1 has not heard that
