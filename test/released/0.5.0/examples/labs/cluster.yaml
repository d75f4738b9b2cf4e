# Four nodes on one network. Three of them get one store together, which goes on when one of them dies; the fourth joins later. See
# docs/distributed/cluster.md.
#
#   putnext lab up docs/examples/labs/cluster.yaml
#   putnext cluster found cluster/n1 cluster/n2 cluster/n3
version: 1
name: cluster

defaults:
  node: { ipc: true, services: { store: { directory: cluster-data, replicated: true, electionMs: 1000 } } }

nodes: { n1, n2, n3, n4 }

links:
  - { segment: lan, members: [n1, n2, n3, n4] }
