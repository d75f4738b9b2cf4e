# yaml-language-server: $schema=../../reference/lab.schema.json
# Three nodes have one store, and Anna counts in it once a second. Nothing goes wrong until you cut the leader's link.
#
#   putnext view docs/examples/labs/leader.yaml
version: 1
name: leader
mode: sim
ethernet: true

nodes:
  n1..3: { services: { store: { directory: data, replicated: true } } }
  anna:
  switch: { kind: switch }

links:
  - n1..3 -- switch
  - anna -- switch

events:
  - at 0s: found n1 n2 n3
  - at 3s: count anna n1 n2 n3 every=1s
