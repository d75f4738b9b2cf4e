# yaml-language-server: $schema=../../reference/lab.schema.json
# Three nodes have one store, and share six pieces of work as members of a cluster that is in that store. One of them dies: the others go on with the
# store and elect another master, which gives them its work. Nothing else is needed: no machine has a part that the others lack.
#
#   putnext lab up docs/examples/labs/workers.yaml
version: 1
name: workers
mode: sim
cluster: { name: shop }

defaults:
  node: { services: { store: { directory: data, replicated: true }, member: true } }

nodes: { n1, n2, n3 }

links: [n1 -- n2, n2 -- n3, n3 -- n1]

events:
  - at 0s: found n1 n2 n3
  - at 0s: work n1 n2 n3
  - at 10s: kill n1 for=15s # it leads the store, and is the master
