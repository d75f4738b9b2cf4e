# Sixteen senders answer at almost the same time, through a short queue.
version: 1
name: incast
mode: sim
variables: { kind: stack, congestion: cubic, gap: 100us }
defaults: { node: { kind: $kind } }
nodes: { s1..16: {}, r: {}, sink: {} }
links:
  - s1..16 -- r
  - { endpoints: [r, sink], impair: { delay: 2ms, rate: 50mbit, limit: 64 } }
events:
  - at 0s: flows s1..16 sink every=$gap count=16 size=64KiB congestion=$congestion name=tcp
