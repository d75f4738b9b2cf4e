# Four long flows share a queue of one bandwidth-delay product.
version: 1
name: dumbbell
mode: sim
variables: { kind: stack, congestion: cubic, gap: 100ms }
defaults: { node: { kind: $kind } }
nodes: { a1..4: {}, r1: {}, r2: {}, b1..4: {} }
links:
  - a1..4 -- r1
  - { endpoints: [r1, r2], impair: { delay: 20ms, rate: 20mbit, limit: 67 } }
  - r2 -- b1..4
events:
  - at 0s: flows a1..4 b1..4 every=$gap count=4 for=30s warmup=10s congestion=$congestion name=tcp
