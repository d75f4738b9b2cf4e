# The bandwidth under two long flows falls to a quarter, and returns.
version: 1
name: step
mode: sim
variables: { kind: stack, congestion: cubic, gap: 100ms }
defaults: { node: { kind: $kind } }
nodes: { a: {}, r: {}, b: {} }
links:
  - a -- r
  - { endpoints: [r, b], impair: { delay: 20ms, rate: 20mbit, limit: 67 } }
events:
  - at 0s: flows a b every=$gap count=2 for=30s warmup=5s congestion=$congestion name=tcp
  - at 10s: impair r--b keep=yes rate=5mbit
  - at 20s: impair r--b keep=yes rate=20mbit
