# yaml-language-server: $schema=../../reference/lab.schema.json
# Three nodes have one store, and Anna counts in it twice a second. Whoever leads dies: first its process, then its machine loses the power. Each time
# the others elect another leader, and Anna goes on after a moment. No number is lost, and none comes twice.
#
#   putnext lab up docs/examples/labs/dying-leader.yaml
version: 1
name: dying-leader
mode: sim
seed: 11 # n2 follows n1 then; with another seed it may be n3

defaults:
  node: { services: { store: { directory: data, replicated: true } } }

nodes:
  n1:
  n2:
  n3:
  anna: { services: [] }

links:
  - { segment: lan, members: [n1, n2, n3, anna] }

events:
  - at 0s: found n1 n2 n3
  - at 3s: count anna n1 n2 n3 every=500ms
  - at 4100ms: kill n1 for=2s
  - at 8100ms: power-off n2 for=2s # it leads by now
