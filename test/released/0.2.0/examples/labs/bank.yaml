# Three nodes, each with a stack and a store of its own. Programs move money between them, and none is lost.
#
#   putnext lab up docs/examples/labs/bank.yaml
#   node docs/examples/programs/move-money.mjs
version: 1
name: bank

defaults:
  node: { ipc: true, services: { store: { directory: bank-data } } }

nodes: { n1, n2, n3 }

links: [n1 -- n2, n2 -- n3]
