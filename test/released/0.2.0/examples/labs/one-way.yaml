# yaml-language-server: $schema=../../reference/lab.schema.json
# Three nodes have one store. First what n1 says to n2 is lost, though n1 hears n2: n1 goes on to lead. Then nobody hears n1, though it hears all: another
# node leads. Anna counts in the store all the time.
#
#   putnext lab up docs/examples/labs/one-way.yaml
version: 1
name: one-way
mode: sim

defaults:
  node: { services: { store: { directory: data, replicated: true } } }

nodes:
  n1:
  n2:
  n3:
  anna: { services: [] }

links: [n1 -- n2, n2 -- n3, n3 -- n1, anna -- n3]

events:
  - at 0s: found n1 n2 n3
  - at 3s: count anna n3 n1 n2 every=500ms
  - at 4100ms: cut n1--n2 from=n1 for=6s
  - at 7100ms: cut n3--n1 from=n1 for=3s
