# Flows of heavy-tailed sizes arrive at random, and use 70 % of the link.
version: 1
name: short-flows
mode: sim
variables: { kind: stack, congestion: cubic }
defaults: { node: { kind: $kind } }
nodes: { a: {}, r: {}, b: {} }
links:
  - a -- r
  - { endpoints: [r, b], impair: { delay: 20ms, rate: 20mbit, limit: 67 } }
events:
  - at 0s: flows a b load=14mbit sizes=sizes.txt for=20s congestion=$congestion name=tcp
