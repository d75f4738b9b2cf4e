version: 1
name: row
mode: sim
nodes: { a, b, c }
links: [a -- b, b -- c]
events:
  - at 0s: ping a b every=50ms
